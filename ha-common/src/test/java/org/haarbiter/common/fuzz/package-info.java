/** Readers of what comes from the network, under fire. */
@NullMarked
package org.haarbiter.common.fuzz;

import org.jspecify.annotations.NullMarked;
