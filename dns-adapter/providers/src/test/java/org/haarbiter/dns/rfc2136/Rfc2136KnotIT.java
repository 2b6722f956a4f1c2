package org.haarbiter.dns.rfc2136;

import java.io.IOException;
import java.nio.file.Path;
import org.haarbiter.dns.testkit.DnsServers;
import org.haarbiter.dns.testkit.KnotServers;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

@Tag("components")
class Rfc2136KnotIT extends Rfc2136ServersContract {

    @TempDir
    private static Path directory;

    private static KnotServers knot;

    @BeforeAll
    static void start() throws IOException {
        knot = new KnotServers(directory);
    }

    @AfterAll
    static void stop() throws IOException {
        knot.close();
    }

    @Override
    protected DnsServers servers() {
        return knot;
    }

    @Override
    protected String expectedMessage(Misconfiguration misconfiguration) {
        return switch (misconfiguration) {
            case UNKNOWN_KEY ->
                "does not know key k9\\. with hmac-sha256, or denies it access to zone db\\.test\\. \\(BADKEY\\)";
            case WRONG_SECRET -> "a different secret for key k1\\. \\(BADSIG\\)";
            // Knot returns the same error for an unknown key and for a key that is in no ACL of the zone.
            case UNAUTHORIZED_KEY ->
                "or denies it access to zone db\\.test\\. \\(BADKEY\\).*Knot:.*action \\[update, query\\]";
            case ZONE_WITHOUT_UPDATES -> "or denies it access to zone closed\\.test\\.";
            case ZONE_NOT_SERVED -> "unsigned REFUSED: check .* and that it serves zone other\\.test\\.";
            case SENT_TO_SECONDARY -> "also give the zone, on its primary, an acl";
            case CLOCK_TEN_MINUTES_BEHIND -> "BADTIME.*its clock is (59[0-9]|60[0-9]) s ahead of this machine's";
        };
    }
}
