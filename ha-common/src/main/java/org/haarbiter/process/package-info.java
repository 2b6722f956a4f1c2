/** The scheduling priority of threads on this host. */
@NullMarked
package org.haarbiter.process;

import org.jspecify.annotations.NullMarked;
