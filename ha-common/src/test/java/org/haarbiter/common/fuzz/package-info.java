/** Fuzzing of the parsers of network input. */
@NullMarked
package org.haarbiter.common.fuzz;

import org.jspecify.annotations.NullMarked;
