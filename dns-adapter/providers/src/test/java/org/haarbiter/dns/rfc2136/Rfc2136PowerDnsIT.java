package org.haarbiter.dns.rfc2136;

import java.io.IOException;
import java.nio.file.Path;
import org.haarbiter.dns.testkit.DnsServers;
import org.haarbiter.dns.testkit.PowerDnsServers;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

@Tag("components")
class Rfc2136PowerDnsIT extends Rfc2136ServersContract {

    @TempDir
    private static Path directory;

    private static PowerDnsServers powerdns;

    @BeforeAll
    static void start() throws IOException {
        powerdns = new PowerDnsServers(directory);
    }

    @AfterAll
    static void stop() throws IOException {
        powerdns.close();
    }

    @Override
    protected DnsServers servers() {
        return powerdns;
    }

    @Override
    protected String expectedMessage(Misconfiguration misconfiguration) {
        return switch (misconfiguration) {
            // PowerDNS does not report why a key is invalid, and responds differently to queries and updates.
            case UNKNOWN_KEY, WRONG_SECRET, CLOCK_TEN_MINUTES_BEHIND ->
                "unsigned (NOTAUTH|REFUSED): check key name k[19]\\., its secret and algorithm \\(hmac-sha256\\), the clocks";
            case UNAUTHORIZED_KEY ->
                "REFUSED for key k2\\.: allow it .* of db\\.test\\. .*PowerDNS: TSIG-ALLOW-DNSUPDATE";
            case ZONE_WITHOUT_UPDATES -> "REFUSED for key k1\\.: allow it .* of closed\\.test\\.";
            case ZONE_NOT_SERVED ->
                "REFUSED for key k1\\.: allow it .* of other\\.test\\. .*check that this is the zone's primary";
            case SENT_TO_SECONDARY -> "REFUSED for key k1\\.: .*check that this is the zone's primary, not a secondary";
        };
    }
}
