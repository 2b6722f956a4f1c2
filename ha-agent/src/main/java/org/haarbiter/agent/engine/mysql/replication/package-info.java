/** Replication channels: their status, lag, errors and delay. */
@NullMarked
package org.haarbiter.agent.engine.mysql.replication;

import org.jspecify.annotations.NullMarked;
