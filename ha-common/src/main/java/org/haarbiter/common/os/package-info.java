/** Facts about the running process: its build version and the scheduling priority of its threads. */
@NullMarked
package org.haarbiter.common.os;

import org.jspecify.annotations.NullMarked;
