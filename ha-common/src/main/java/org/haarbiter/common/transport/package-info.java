/** The link between agents and masters: framing, keepalive, reconnecting, TLS. Never blocks its callers. */
@NullMarked
package org.haarbiter.common.transport;

import org.jspecify.annotations.NullMarked;
