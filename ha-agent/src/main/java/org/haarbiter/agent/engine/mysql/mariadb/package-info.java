/**
 * The engine for MariaDB. {@code MariadbEngine} connects these parts, and both SQL engines have the same ones:
 *
 * <ul>
 *   <li>{@code MariadbQueries}: the commands' queries and their results
 *   <li>{@code MariadbStatusReader}: what a probe reads
 *   <li>{@code MariadbWaitingCommits}: what ends a commit's wait for an ack
 *   <li>{@code MariadbFence} and {@code MariadbPromoter}: disabling and enabling writes
 *   <li>{@code MariadbReplica}: sealing and following, through {@code MariadbReceiver} and {@code MariadbApplier}
 *   <li>{@code MariadbFollowPlanner}: how to follow, and whether the relay log may be discarded
 * </ul>
 */
@NullMarked
package org.haarbiter.agent.engine.mysql.mariadb;

import org.jspecify.annotations.NullMarked;
