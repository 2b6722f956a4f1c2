/**
 * Connects Connector/J and MariaDB Connector/J to a group's primary. A URL names {@link
 * org.haarbiter.client.MysqlSocketFactory} or {@link org.haarbiter.client.MariadbSocketFactory}, and {@link
 * org.haarbiter.client.HaDataSource} wraps the pool. A session never moves to another server.
 */
@NullMarked
package org.haarbiter.client;

import org.jspecify.annotations.NullMarked;
