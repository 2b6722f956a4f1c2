package org.haarbiter.dns.powerdns;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.dns.testkit.DnsServers.ZONE;
import static org.haarbiter.dns.testkit.PowerDnsServers.API_KEY;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsProviderContract;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult.State;
import org.haarbiter.dns.testkit.DnsServers;
import org.haarbiter.dns.testkit.PowerDnsServers;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("components")
class PowerDnsApiIT extends DnsProviderContract {

    @TempDir
    private static Path directory;

    private static PowerDnsServers servers;

    private PowerDnsApiProvider first;
    private PowerDnsApiProvider second;

    @BeforeAll
    static void start() throws IOException {
        servers = new PowerDnsServers(directory);
    }

    @AfterAll
    static void stop() throws IOException {
        servers.close();
    }

    @BeforeEach
    void open() {
        first = provider(ZONE, "localhost", API_KEY, List.of(servers.primary()));
        second = provider(ZONE, "localhost", API_KEY, List.of(servers.primary()));
    }

    @AfterEach
    void close() {
        first.close();
        second.close();
    }

    private static PowerDnsApiProvider provider(
            String zone, String serverId, String apiKey, List<HostPort> authoritative) {
        return new PowerDnsApiProvider(
                new PowerDnsApiSettings(zone, servers.api(), serverId, null, apiKey, authoritative));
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
    protected boolean supportsCompareAndSet() {
        return false;
    }

    @Override
    protected List<String> lookup(String name) {
        return DnsServers.addresses(servers.primary(), name);
    }

    @Override
    protected List<String> epochTexts(String epochName) {
        return DnsServers.txtValues(servers.primary(), epochName);
    }

    @Override
    protected long changeCount() {
        return DnsServers.serial(servers.primary());
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "db.test    | localhost | wrong          | returned 401.*check api-key-file",
                "other.test | localhost | only-for-tests | returned 404.*it has no zone other\\.test\\. on server localhost",
                "db.test    | elsewhere | only-for-tests | returned 404.*on server elsewhere",
            })
    void rejectionIncludesRemedy(String zone, String serverId, String apiKey, String pattern) {
        try (PowerDnsApiProvider misconfigured = provider(zone, serverId, apiKey, List.of(servers.primary()))) {
            PublishOutcome outcome = misconfigured.publish(desired(1, "10.0.0.1"), TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.REJECTED);
            assertThat(outcome.detail()).startsWith(servers.api().toString()).containsPattern(pattern);
            assertThat(misconfigured.warnings(desired(1, "10.0.0.1"), TIMEOUT))
                    .singleElement()
                    .asString()
                    .containsPattern(pattern);
            assertThat(lookup(writeName())).isEmpty();
        }
    }

    @Test
    void warnsIfSerialIsNotIncremented() {
        assertThat(first.warnings(desired(1, "10.0.0.1"), TIMEOUT)).isEmpty();
        try (PowerDnsApiProvider provider = provider("closed.test", "localhost", API_KEY, List.of(servers.primary()))) {
            assertThat(provider.warnings(desired(1, "10.0.0.1"), TIMEOUT))
                    .singleElement()
                    .returns(ProblemCode.DNS_SERIAL_NOT_INCREASED, Problem::code)
                    .asString()
                    .contains("pdnsutil set-meta closed.test SOA-EDIT-API INCREASE");
        }
    }

    @Test
    void cnameConflictDoesNotBlockOtherGroups() {
        assertPublishes(first, desired(1, "10.0.0.1"));
        List<DesiredRecords> groups = new ArrayList<>();
        for (int i = 0; i < 9; i++) {
            String name = i == 4 ? "alias" : group() + "-" + i;
            groups.add(new DesiredRecords(
                    name, 1, "_ha-epoch." + name, List.of(new AddressName(name, List.of("10.0.0.1"), 1))));
        }
        List<PublishOutcome> outcomes = first.publish(groups, TIMEOUT);
        for (int i = 0; i < 9; i++) {
            assertThat(outcomes.get(i).result())
                    .as(outcomes.get(i).detail())
                    .isEqualTo(i == 4 ? Result.REJECTED : Result.PUBLISHED);
        }
        assertThat(outcomes.get(4).detail()).contains("422", "Conflicts", "e.g. a CNAME at the name");
    }

    @Test
    void secondaryIsNotifiedImmediately() {
        try (PowerDnsApiProvider provider =
                provider(ZONE, "localhost", API_KEY, List.of(servers.primary(), servers.secondary()))) {
            DesiredRecords desired = desired(1, "10.0.0.1", "10.0.0.2", "fd00::2");
            assertPublishes(provider, desired);
            DnsServers.await(
                    "the secondary",
                    () -> provider.readBack(desired, TIMEOUT).stream()
                            .allMatch(result -> result.state() == State.MATCHES));
            assertThat(DnsServers.addresses(servers.secondary(), writeName())).containsExactly("10.0.0.1");
        }
    }

    /** The API has no compare-and-set, so verification must detect the overwrite and the next update must repair it. */
    @Test
    void nextUpdateRepairsOverwriteByLateRequest() throws IOException {
        assertPublishes(first, desired(5, "10.0.0.5"));
        DnsServers.signal(servers.primaryProcess(), "STOP");
        Thread latePublisher = new Thread(() -> second.publish(desired(6, "10.0.0.6"), TIMEOUT));
        latePublisher.start();
        try {
            PublishOutcome outcome = first.publish(desired(7, "10.0.0.7"), Duration.ofMillis(300));
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("no response to GET");
        } finally {
            DnsServers.signal(servers.primaryProcess(), "CONT");
        }
        // With SQLite, concurrent updates can fail on the database lock.
        DnsServers.await(
                "the update",
                () -> first.publish(desired(7, "10.0.0.7"), TIMEOUT).result() == Result.PUBLISHED);
        DnsServers.await("the late update to finish", () -> !latePublisher.isAlive());
        if (first.readBack(desired(7, "10.0.0.7"), TIMEOUT).get(0).state() != State.MATCHES) {
            assertPublishes(first, desired(7, "10.0.0.7"));
        }
        assertThat(lookup(writeName())).containsExactly("10.0.0.7");
        assertThat(epochTexts(epochName())).containsExactly("7");
        assertThat(second.publish(desired(6, "10.0.0.6"), TIMEOUT).result()).isEqualTo(Result.NEWER_EPOCH);
    }
}
