/**
 * Emulates Redis Sentinel, so that unmodified Redis clients find a group's primary and follow a switch. It serves the
 * commands and events that clients use, read-only, from this master's applied state.
 */
@NullMarked
package org.haarbiter.master.sentinel;

import org.jspecify.annotations.NullMarked;
