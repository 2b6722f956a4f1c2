package org.haarbiter.dns.server;

/**
 * The fields of a zone's SOA record, except the serial. Names with a trailing dot are absolute; others are relative to
 * the zone.
 *
 * @param primary the name of the primary server
 * @param mailbox the administrator's mailbox, as a name: {@code hostmaster} for hostmaster@ZONE
 * @param refreshSeconds how often a secondary polls without a NOTIFY, 1 to 2147483647
 * @param retrySeconds how soon it retries after a failure, 1 to 2147483647
 * @param expireSeconds how long it serves the zone without a successful refresh, 1 to 2147483647
 * @param minimumSeconds the negative caching TTL, 0 to 86400; use 1 or 2 so that new names resolve promptly
 * @param ttlSeconds the TTL of the apex records, 0 to 86400
 */
public record StartOfAuthority(
        String primary,
        String mailbox,
        int refreshSeconds,
        int retrySeconds,
        int expireSeconds,
        int minimumSeconds,
        int ttlSeconds) {}
