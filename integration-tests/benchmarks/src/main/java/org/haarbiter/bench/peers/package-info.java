/** The comparison of the arbiter with other failover systems: {@code scripts/bench.sh peers}. */
@NullMarked
package org.haarbiter.bench.peers;

import org.jspecify.annotations.NullMarked;
