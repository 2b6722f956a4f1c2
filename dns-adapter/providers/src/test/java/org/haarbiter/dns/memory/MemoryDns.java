package org.haarbiter.dns.memory;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.Problem;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.VerificationResult.Difference;

/** An in-memory zone, for tests and for deployments without DNS ({@code dns: memory}). Thread-safe; never blocks. */
public final class MemoryDns implements DnsProvider {

    /** The simulated server behavior. */
    public enum Behavior {
        /** Responds normally. */
        NORMAL,
        /** Does not respond and applies no updates. */
        UNREACHABLE,
        /** Rejects updates but serves reads. */
        REJECT_UPDATES,
        /** Applies updates but drops their responses. */
        DROP_RESPONSES
    }

    private final String zone;
    private final TreeMap<String, Long> epochs = new TreeMap<>();
    private final TreeMap<String, AddressName> names = new TreeMap<>();
    private Behavior behavior = Behavior.NORMAL;
    private long changeCount;

    /** Creates an empty zone. */
    public MemoryDns(String zone) {
        this.zone = zone;
    }

    @Override
    public String name() {
        return "memory " + zone;
    }

    /** Sets the behavior for subsequent calls. */
    public synchronized void setBehavior(Behavior behavior) {
        this.behavior = behavior;
    }

    /** The addresses that the name resolves to; empty if it does not exist. */
    public synchronized List<String> addresses(String name) {
        AddressName stored = names.get(name);
        return stored == null ? List.of() : stored.addresses();
    }

    /** The epoch stored at the given name; 0 if there is none. */
    public synchronized long epoch(String epochName) {
        return epochs.getOrDefault(epochName, 0L);
    }

    /** The number of updates that changed the zone. */
    public synchronized long changeCount() {
        return changeCount;
    }

    @Override
    public List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout) {
        return desired.stream().map(group -> publish(group, timeout)).toList();
    }

    @Override
    public synchronized PublishOutcome publish(DesiredRecords desired, Duration timeout) {
        if (behavior == Behavior.UNREACHABLE) {
            return new PublishOutcome(Result.UNKNOWN, name() + ": no response");
        }
        if (behavior == Behavior.REJECT_UPDATES) {
            return new PublishOutcome(Result.REJECTED, name() + " is configured to reject updates");
        }
        Set<String> seen = new TreeSet<>();
        for (AddressName name : desired.names()) {
            if (!seen.add(name.name()) || name.name().equals(desired.epochName())) {
                return new PublishOutcome(
                        Result.REJECTED,
                        "name: " + name.name() + " (is listed twice for group " + desired.group()
                                + "; must be listed once)");
            }
        }
        Long storedEpoch = epochs.get(desired.epochName());
        if (storedEpoch != null && storedEpoch > desired.epoch()) {
            return new PublishOutcome(
                    Result.NEWER_EPOCH,
                    desired.epochName() + " holds epoch " + storedEpoch + ", newer than " + desired.epoch()
                            + " of group " + desired.group() + ". Nothing was changed",
                    storedEpoch);
        }
        if (!differences(desired).isEmpty()) {
            changeCount++;
        }
        epochs.put(desired.epochName(), desired.epoch());
        for (AddressName name : desired.names()) {
            if (name.addresses().isEmpty()) {
                names.remove(name.name());
            } else {
                names.put(name.name(), name);
            }
        }
        return behavior == Behavior.DROP_RESPONSES
                ? new PublishOutcome(Result.UNKNOWN, name() + ": no response")
                : new PublishOutcome(Result.PUBLISHED, "");
    }

    @Override
    public List<List<VerificationResult>> readBack(List<DesiredRecords> desired, Duration timeout) {
        return desired.stream().map(group -> readBack(group, timeout)).toList();
    }

    @Override
    public synchronized List<VerificationResult> readBack(DesiredRecords desired, Duration timeout) {
        if (behavior == Behavior.UNREACHABLE) {
            return List.of(new VerificationResult(name(), VerificationResult.State.UNREACHABLE, "no response"));
        }
        List<Difference> differences = differences(desired);
        VerificationResult.State state =
                differences.isEmpty() ? VerificationResult.State.MATCHES : VerificationResult.State.DIFFERS;
        return List.of(new VerificationResult(name(), state, VerificationResult.describe(differences), differences));
    }

    @Override
    public synchronized List<Problem> warnings(DesiredRecords desired, Duration timeout) {
        return switch (behavior) {
            case UNREACHABLE -> List.of(DnsProvider.checkFailed(name() + ": no response"));
            case REJECT_UPDATES -> List.of(DnsProvider.checkFailed(name() + " is configured to reject updates"));
            case NORMAL, DROP_RESPONSES -> List.of();
        };
    }

    private List<Difference> differences(DesiredRecords desired) {
        List<Difference> differences = new ArrayList<>();
        Long storedEpoch = epochs.get(desired.epochName());
        if (storedEpoch == null || storedEpoch != desired.epoch()) {
            differences.add(new Difference(
                    desired.epochName() + " TXT",
                    Long.toString(desired.epoch()),
                    storedEpoch == null ? "none" : Long.toString(storedEpoch)));
        }
        for (AddressName name : desired.names()) {
            AddressName current =
                    names.getOrDefault(name.name(), new AddressName(name.name(), List.of(), name.ttlSeconds()));
            if (!new TreeSet<>(current.addresses()).equals(new TreeSet<>(name.addresses()))) {
                differences.add(new Difference(name.name(), describe(name.addresses()), describe(current.addresses())));
            } else if (current.ttlSeconds() != name.ttlSeconds()) {
                differences.add(new Difference(
                        name.name() + " TTL",
                        Integer.toString(name.ttlSeconds()),
                        Integer.toString(current.ttlSeconds())));
            }
        }
        return differences;
    }

    private static String describe(List<String> addresses) {
        return addresses.isEmpty() ? "none" : String.join(", ", addresses);
    }

    @Override
    public void close() {
        // nothing to release
    }
}
