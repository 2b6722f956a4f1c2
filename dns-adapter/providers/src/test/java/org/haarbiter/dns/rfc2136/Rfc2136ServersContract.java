package org.haarbiter.dns.rfc2136;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.dns.testkit.DnsServers.SECRET;
import static org.haarbiter.dns.testkit.DnsServers.UNAUTHORIZED_SECRET;
import static org.haarbiter.dns.testkit.DnsServers.ZONE;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsProviderContract;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult.State;
import org.haarbiter.dns.testkit.DnsServers;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The provider contract on a real primary and secondary, plus key, clock and server failures. */
abstract class Rfc2136ServersContract extends DnsProviderContract {

    enum Misconfiguration {
        UNKNOWN_KEY,
        WRONG_SECRET,
        UNAUTHORIZED_KEY,
        ZONE_WITHOUT_UPDATES,
        ZONE_NOT_SERVED,
        SENT_TO_SECONDARY,
        CLOCK_TEN_MINUTES_BEHIND
    }

    private Rfc2136Provider first;
    private Rfc2136Provider second;

    protected abstract DnsServers servers();

    /** A regular expression for the error message that this server causes. */
    protected abstract String expectedMessage(Misconfiguration misconfiguration);

    @BeforeEach
    void open() {
        first = new Rfc2136Provider(settings(servers().primary()));
        second = new Rfc2136Provider(settings(servers().primary()));
    }

    @AfterEach
    void close() {
        first.close();
        second.close();
    }

    protected Rfc2136Settings settings(HostPort... authoritative) {
        return settings(ZONE, servers().primary(), "k1", SECRET, List.of(authoritative));
    }

    private static Rfc2136Settings settings(
            String zone, HostPort updateServer, String keyName, String secret, List<HostPort> authoritative) {
        return new Rfc2136Settings(zone, updateServer, authoritative, keyName, "hmac-sha256", secret, 1);
    }

    @Override
    protected DnsProvider provider() {
        return first;
    }

    @Override
    protected DnsProvider secondProvider() {
        return second;
    }

    @Override
    protected List<String> lookup(String name) {
        return DnsServers.addresses(servers().primary(), name);
    }

    @Override
    protected List<String> epochTexts(String epochName) {
        return DnsServers.txtValues(servers().primary(), epochName);
    }

    @Override
    protected long changeCount() {
        return DnsServers.serial(servers().primary());
    }

    private Rfc2136Provider providerWith(Misconfiguration misconfiguration) {
        HostPort primary = servers().primary();
        HostPort secondary = servers().secondary();
        return switch (misconfiguration) {
            case UNKNOWN_KEY -> new Rfc2136Provider(settings(ZONE, primary, "k9", SECRET, List.of(primary)));
            case WRONG_SECRET ->
                new Rfc2136Provider(settings(ZONE, primary, "k1", UNAUTHORIZED_SECRET, List.of(primary)));
            case UNAUTHORIZED_KEY ->
                new Rfc2136Provider(settings(ZONE, primary, "k2", UNAUTHORIZED_SECRET, List.of(primary)));
            case ZONE_WITHOUT_UPDATES ->
                new Rfc2136Provider(settings("closed.test", primary, "k1", SECRET, List.of(primary)));
            case ZONE_NOT_SERVED ->
                new Rfc2136Provider(settings("other.test", primary, "k1", SECRET, List.of(primary)));
            case SENT_TO_SECONDARY -> new Rfc2136Provider(settings(ZONE, secondary, "k1", SECRET, List.of(secondary)));
            case CLOCK_TEN_MINUTES_BEHIND ->
                new Rfc2136Provider(settings(primary), Clock.offset(Clock.systemUTC(), Duration.ofMinutes(-10)));
        };
    }

    @ParameterizedTest
    @EnumSource
    void misconfigurationIsReportedAndChangesNothing(Misconfiguration misconfiguration) {
        try (Rfc2136Provider provider = providerWith(misconfiguration)) {
            PublishOutcome outcome = provider.publish(desired(1, "10.0.0.1"), TIMEOUT);
            assertThat(outcome.detail()).containsPattern(expectedMessage(misconfiguration));
            assertThat(outcome.result()).isEqualTo(Result.REJECTED);
            assertThat(lookup(writeName())).isEmpty();
        }
    }

    /** The server is suspended while an update is sent. A newer leader writes, and then the old update arrives. */
    @Test
    void delayedUpdateChangesNothing() throws IOException {
        assertPublishes(first, desired(1, "10.0.0.1"));
        DnsServers.signal(servers().primaryProcess(), "STOP");
        try {
            PublishOutcome outcome = first.publish(desired(2, "10.0.0.2"), Duration.ofMillis(600));
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("no response over").contains("may still be applied");
        } finally {
            DnsServers.signal(servers().primaryProcess(), "CONT");
        }
        assertPublishes(second, desired(3, "10.0.0.3"));

        // Whichever update the server processes first, the newest epoch wins and a retry reports it.
        assertThat(first.publish(desired(2, "10.0.0.2"), TIMEOUT).result()).isEqualTo(Result.NEWER_EPOCH);
        assertThat(lookup(writeName())).containsExactly("10.0.0.3");
        assertThat(epochTexts(epochName())).containsExactly("3");
    }

    /** Without a competing leader, a retry succeeds whether or not the delayed update was applied. */
    @Test
    void retryAfterTimeoutSucceeds() throws IOException {
        assertPublishes(first, desired(1, "10.0.0.1"));
        DnsServers.signal(servers().primaryProcess(), "STOP");
        try {
            assertThat(first.publish(desired(2, "10.0.0.2"), Duration.ofMillis(400))
                            .result())
                    .isEqualTo(Result.UNKNOWN);
        } finally {
            DnsServers.signal(servers().primaryProcess(), "CONT");
        }
        assertPublishes(first, desired(2, "10.0.0.2"));
        assertThat(lookup(writeName())).containsExactly("10.0.0.2");
        assertThat(epochTexts(epochName())).containsExactly("2");
    }

    /** A single call survives a server pause that is shorter than the timeout. */
    @Test
    void toleratesShortServerPause() throws Exception {
        assertPublishes(first, desired(1, "10.0.0.1"));
        DnsServers.signal(servers().primaryProcess(), "STOP");
        Thread resumer = new Thread(() -> {
            // Only one datagram is queued until the first attempt times out and the provider queries the zone.
            DnsServers.await("the update", () -> servers().primaryQueueBytes() > 0);
            long queuedBytes = servers().primaryQueueBytes();
            DnsServers.await("the zone query", () -> servers().primaryQueueBytes() > queuedBytes);
            try {
                DnsServers.signal(servers().primaryProcess(), "CONT");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        resumer.start();
        try {
            PublishOutcome outcome = first.publish(desired(2, "10.0.0.2"), Duration.ofSeconds(6));
            assertThat(outcome.result()).as(outcome.detail()).isEqualTo(Result.PUBLISHED);
        } finally {
            resumer.join();
            DnsServers.signal(servers().primaryProcess(), "CONT");
        }
        assertThat(lookup(writeName())).containsExactly("10.0.0.2");
    }

    @Test
    void readBackMatchesAfterSecondaryCatchesUp() {
        try (Rfc2136Provider provider =
                new Rfc2136Provider(settings(servers().primary(), servers().secondary()))) {
            for (DesiredRecords desired :
                    List.of(desired(1, "10.0.0.1", "10.0.0.2", "fd00::2"), desired(2, "10.0.0.2"))) {
                assertPublishes(provider, desired);
                DnsServers.await(
                        "the secondary",
                        () -> provider.readBack(desired, TIMEOUT).stream()
                                .allMatch(result -> result.state() == State.MATCHES));
                assertThat(DnsServers.addresses(servers().secondary(), writeName()))
                        .containsExactlyElementsOf(desired.names().get(0).addresses());
            }
            assertThat(DnsServers.addresses(servers().secondary(), readName())).isEmpty();
        }
    }

    @Test
    void warningsCheckDoesNotModifyZone() {
        long before = changeCount();
        assertThat(first.warnings(desired(1, "10.0.0.1"), TIMEOUT)).isEmpty();
        for (Misconfiguration misconfiguration : List.of(
                Misconfiguration.UNKNOWN_KEY, Misconfiguration.WRONG_SECRET, Misconfiguration.UNAUTHORIZED_KEY)) {
            try (Rfc2136Provider provider = providerWith(misconfiguration)) {
                assertThat(provider.warnings(desired(1, "10.0.0.1"), TIMEOUT))
                        .singleElement()
                        .asString()
                        .containsPattern(expectedMessage(misconfiguration));
            }
        }
        assertThat(changeCount()).isEqualTo(before);
    }
}
