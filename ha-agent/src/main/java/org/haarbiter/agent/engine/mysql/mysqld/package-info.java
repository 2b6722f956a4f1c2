/**
 * The engine for MySQL. {@code MysqlEngine} connects these parts, and both SQL engines have the same ones:
 *
 * <ul>
 *   <li>{@code MysqlQueries}: the commands' queries and their results
 *   <li>{@code MysqlStatusReader}: what a probe reads
 *   <li>{@code MysqlWaitingCommits}: what ends a commit's wait for an ack
 *   <li>{@code MysqlFence} and {@code MysqlPromoter}: disabling and enabling writes
 *   <li>{@code MysqlReplica}: sealing and following, through {@code MysqlReceiver} and {@code MysqlApplier}
 *   <li>{@code MysqlFollowPlanner}: how to follow, and whether the relay log may be discarded
 * </ul>
 */
@NullMarked
package org.haarbiter.agent.engine.mysql.mysqld;

import org.jspecify.annotations.NullMarked;
