/**
 * A DNS provider for the PowerDNS HTTP API. The API has no compare-and-set, so the epoch is read before it is replaced.
 * That stops a long-deposed leader, but not one whose request is already in flight. Stale records written by such a
 * request remain until the current leader's next periodic read-back. If that is unacceptable, use RFC 2136 updates,
 * which PowerDNS also supports.
 */
@NullMarked
package org.haarbiter.dns.powerdns;

import org.jspecify.annotations.NullMarked;
