/** The durability of a replica's relay log, which the server acknowledges from the page cache. */
@NullMarked
package org.haarbiter.agent.engine.mysql.relaylog;

import org.jspecify.annotations.NullMarked;
