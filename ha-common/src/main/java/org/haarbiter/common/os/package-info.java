/** The scheduling priority of threads on this host. */
@NullMarked
package org.haarbiter.common.os;

import org.jspecify.annotations.NullMarked;
