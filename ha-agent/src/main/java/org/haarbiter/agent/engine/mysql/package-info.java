/**
 * The engine for MySQL (8.4 and newer) and MariaDB (10.11 and newer). It implements the client protocol itself, for the
 * Unix socket only: every wait has its own timeout, a statement that times out stays pending instead of closing the
 * connection, and the socket identifies the peer process.
 */
@NullMarked
package org.haarbiter.agent.engine.mysql;

import org.jspecify.annotations.NullMarked;
