/**
 * Names in a zone of PowerDNS, by its HTTP API. The API has no compare-and-set: an epoch is read before it is replaced. That stops
 * a leader that was replaced long ago, but not a leader whose request was already under way. Old records that such a request
 * restores stay until the leader's next regular read-back. Where that isn't good enough, PowerDNS takes RFC 2136 updates as well.
 */
@NullMarked
package org.haarbiter.dns.powerdns;

import org.jspecify.annotations.NullMarked;
