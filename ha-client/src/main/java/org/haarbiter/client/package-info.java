/**
 * A JDBC driver that keeps the connections of Connector/J or MariaDB Connector/J on a group's primary. Applications use
 * only the URL of {@link org.haarbiter.client.HaDriver}; the other public classes are for the drivers and for Spring.
 */
@NullMarked
package org.haarbiter.client;

import org.jspecify.annotations.NullMarked;
