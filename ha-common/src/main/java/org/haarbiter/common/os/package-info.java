/** The running process: its command line, its build version and its threads. */
@NullMarked
package org.haarbiter.common.os;

import org.jspecify.annotations.NullMarked;
