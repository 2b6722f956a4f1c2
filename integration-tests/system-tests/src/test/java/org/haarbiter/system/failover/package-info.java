/** Failover and switchover under faults of servers, agents, masters and the network. */
@NullMarked
package org.haarbiter.system.failover;

import org.jspecify.annotations.NullMarked;
