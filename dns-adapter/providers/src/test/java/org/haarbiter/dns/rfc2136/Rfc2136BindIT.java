package org.haarbiter.dns.rfc2136;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.VerificationResult.State;
import org.haarbiter.dns.testkit.BindServers;
import org.haarbiter.dns.testkit.DnsServers;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("gate")
@Tag("components")
class Rfc2136BindIT extends Rfc2136ServersContract {

    @TempDir
    private static Path directory;

    private static BindServers bind;

    @BeforeAll
    static void start() throws IOException {
        bind = new BindServers(directory);
    }

    @AfterAll
    static void stop() throws IOException {
        bind.close();
    }

    @Override
    protected DnsServers servers() {
        return bind;
    }

    @Override
    protected String expectedMessage(Misconfiguration misconfiguration) {
        return switch (misconfiguration) {
            case UNKNOWN_KEY -> "does not know key k9\\. with hmac-sha256,.*\\(BADKEY\\)";
            case WRONG_SECRET -> "a different secret for key k1\\. \\(BADSIG\\)";
            case UNAUTHORIZED_KEY ->
                "REFUSED for key k2\\.: allow it to change A, AAAA and TXT records of db\\.test\\."
                        + " \\(BIND: update-policy \\{ grant k2 zonesub A AAAA TXT; \\}; PowerDNS";
            case ZONE_WITHOUT_UPDATES -> "records of closed\\.test\\.";
            case ZONE_NOT_SERVED -> "REFUSED";
            case SENT_TO_SECONDARY -> "the zone's primary, not a secondary";
            case CLOCK_TEN_MINUTES_BEHIND -> "BADTIME.*its clock is (59[0-9]|60[0-9]) s ahead of this machine's";
        };
    }

    @Test
    void invalidHostNameIsReported() {
        PublishOutcome outcome = provider()
                .publish(
                        new DesiredRecords(
                                group(),
                                1,
                                epochName(),
                                List.of(new AddressName("a_" + group(), List.of("10.0.0.1"), 1))),
                        TIMEOUT);
        assertThat(outcome.result()).isEqualTo(Result.REJECTED);
        assertThat(outcome.detail()).contains("contain no underscore");
        assertThat(epochTexts(epochName())).isEmpty();
    }

    /** BIND rejects the whole message without naming the reason or the offending record. */
    @Test
    void rejectedNameDoesNotBlockOtherGroups() {
        List<DesiredRecords> groups = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            String name = (i == 13 ? "a_" : "a-") + group() + "-" + i;
            groups.add(new DesiredRecords(
                    name, 1, "_ha-epoch." + name, List.of(new AddressName(name, List.of("10.0.0.1"), 1))));
        }
        List<PublishOutcome> outcomes = provider().publish(groups, TIMEOUT);
        for (int i = 0; i < 20; i++) {
            assertThat(outcomes.get(i).result())
                    .as(outcomes.get(i).detail())
                    .isEqualTo(i == 13 ? Result.REJECTED : Result.PUBLISHED);
        }
        assertThat(outcomes.get(13).detail()).contains("contain no underscore");
    }

    @Test
    void staleSecondaryIsReported() {
        HostPort closedPort = new HostPort("127.0.0.1", 9); // the discard port, where no DNS server listens
        try (Rfc2136Provider provider =
                new Rfc2136Provider(settings(bind.primary(), bind.secondary(), bind.staleSecondary(), closedPort))) {
            DesiredRecords desired = desired(1, "10.0.0.1", "10.0.0.2");
            assertPublishes(provider, desired);
            DnsServers.await(
                    "the secondary",
                    () -> provider.readBack(desired, TIMEOUT).get(1).state().equals(State.MATCHES));

            List<VerificationResult> results = provider.readBack(desired, TIMEOUT);
            assertThat(results)
                    .extracting(VerificationResult::server)
                    .containsExactly(
                            bind.primary().toString(),
                            bind.secondary().toString(),
                            bind.staleSecondary().toString(),
                            closedPort.toString());
            assertThat(results)
                    .extracting(VerificationResult::state)
                    .containsExactly(State.MATCHES, State.MATCHES, State.DIFFERS, State.UNREACHABLE);
            assertThat(results.get(2).detail())
                    .contains(epochName() + ".db.test. TXT: none (must be 1)")
                    .contains(writeName() + ".db.test. A: none (must be 10.0.0.1)");
        }
    }
}
