/**
 * Endpoint groups: their replicated state, the masters' votes on their health, and the choice of the endpoints to
 * serve. Their log entries are in {@code state}, because {@code LogEntry} is sealed.
 */
@NullMarked
package org.haarbiter.master.core.endpoints;

import org.jspecify.annotations.NullMarked;
