/**
 * A DNS provider for signed dynamic updates (RFC 2136, TSIG: RFC 8945), for BIND, Knot and PowerDNS. Every update
 * carries the group's epoch as a prerequisite, so a delayed update or one from a deposed leader has no effect.
 */
@NullMarked
package org.haarbiter.dns.rfc2136;

import org.jspecify.annotations.NullMarked;
