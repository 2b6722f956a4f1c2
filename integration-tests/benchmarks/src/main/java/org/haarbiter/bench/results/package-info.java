/** The published figures: {@code scripts/bench.sh publish} and its results file. */
@NullMarked
package org.haarbiter.bench.results;

import org.jspecify.annotations.NullMarked;
