/** The benchmarks that {@code scripts/bench.sh} runs. */
@NullMarked
package org.haarbiter.bench;

import org.jspecify.annotations.NullMarked;
