/**
 * Connections to a MySQL or MariaDB server, and their settings. The client protocol is implemented here for the Unix
 * socket only: every wait has its own timeout, a statement that times out stays pending instead of closing the
 * connection, and the socket identifies the peer process. Remote connections use Connector/J.
 */
@NullMarked
package org.haarbiter.agent.engine.mysql.client;

import org.jspecify.annotations.NullMarked;
