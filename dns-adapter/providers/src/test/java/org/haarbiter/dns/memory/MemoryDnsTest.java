package org.haarbiter.dns.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsProviderContract;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.memory.MemoryDns.Behavior;
import org.junit.jupiter.api.Test;

class MemoryDnsTest extends DnsProviderContract {

    private final MemoryDns dns = new MemoryDns("db.test.");

    @Override
    protected DnsProvider provider() {
        return dns;
    }

    @Override
    protected DnsProvider secondProvider() {
        return dns;
    }

    @Override
    protected List<String> lookup(String name) {
        return dns.addresses(name);
    }

    @Override
    protected List<String> epochTexts(String epochName) {
        long epoch = dns.epoch(epochName);
        return epoch == 0 ? List.of() : List.of(Long.toString(epoch));
    }

    @Override
    protected long changeCount() {
        return dns.changeCount();
    }

    @Test
    void unreachableZoneFailsUpdatesAndReads() {
        dns.setBehavior(Behavior.UNREACHABLE);
        assertThat(dns.publish(desired(1, "10.0.0.1"), TIMEOUT).result()).isEqualTo(Result.UNKNOWN);
        assertThat(dns.readBack(desired(1, "10.0.0.1"), TIMEOUT))
                .extracting(VerificationResult::state)
                .containsExactly(VerificationResult.State.UNREACHABLE);

        dns.setBehavior(Behavior.NORMAL);
        assertThat(lookup(writeName())).isEmpty();
        assertPublishes(dns, desired(1, "10.0.0.1"));
    }

    @Test
    void zoneThatRejectsUpdatesIsStillReadable() {
        assertPublishes(dns, desired(1, "10.0.0.1"));
        dns.setBehavior(Behavior.REJECT_UPDATES);
        assertThat(dns.publish(desired(2, "10.0.0.2"), TIMEOUT).result()).isEqualTo(Result.REJECTED);
        assertThat(dns.readBack(desired(1, "10.0.0.1"), TIMEOUT))
                .extracting(VerificationResult::state)
                .containsExactly(VerificationResult.State.MATCHES);
    }

    @Test
    void updateIsAppliedWhenResponseIsLost() {
        dns.setBehavior(Behavior.DROP_RESPONSES);
        assertThat(dns.publish(desired(1, "10.0.0.1"), TIMEOUT).result()).isEqualTo(Result.UNKNOWN);
        assertThat(lookup(writeName())).containsExactly("10.0.0.1");
    }
}
