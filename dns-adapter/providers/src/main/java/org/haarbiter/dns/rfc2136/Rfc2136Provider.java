package org.haarbiter.dns.rfc2136;

import java.time.Clock;
import java.time.Duration;
import java.util.Base64;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import javax.crypto.spec.SecretKeySpec;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.client.AuthoritativeServers;
import org.haarbiter.dns.client.DnsClient;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.haarbiter.dns.client.DnsReply;
import org.haarbiter.dns.client.GroupRecords;
import org.haarbiter.dns.client.GroupRecords.PublishedState;
import org.haarbiter.dns.client.NegativeTtl;
import org.haarbiter.dns.client.SignedRequest;
import org.haarbiter.dns.client.ZoneReader;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.Type;
import org.xbill.DNS.Update;

/**
 * Publishes records with TSIG-signed dynamic updates. Each update is a compare-and-set on the TXT record that holds the
 * group's epoch: it is applied atomically, or not at all if another writer got there first. An update that gets no
 * response may be applied later (TSIG accepts it for 300 s), but its prerequisite then fails unless nothing has changed
 * since.
 *
 * <p>Thread-safe. Calls block for at most their timeout.
 */
public final class Rfc2136Provider implements DnsProvider {

    /** A prerequisite that never holds, because a non-numeric epoch is never written. */
    private static final PublishedState IMPOSSIBLE_STATE = new PublishedState("update-check", 0, Set.of());

    private static final int WARM_UP_ROUNDS = 20;
    private static final long WARM_UP_NANOS = 500_000_000L;

    private final Rfc2136Settings settings;
    private final Name zone;
    private final TSIG key;
    private final UpdateReplyInterpreter interpreter;

    /**
     * The last known published state, by epoch name. Only a hint that saves a read; the server checks the prerequisite.
     */
    private final ConcurrentHashMap<Name, PublishedState> stateCache = new ConcurrentHashMap<>();

    private final AdaptiveSizeLimit sizeLimit = new AdaptiveSizeLimit();
    private final AuthoritativeServers servers;
    private final CompletableFuture<Void> warmUp;
    private volatile boolean closed;

    /** Starts a background warm-up, without which the first update of a process takes about 50 ms longer. */
    public Rfc2136Provider(Rfc2136Settings settings) {
        this(settings, Clock.systemUTC());
    }

    Rfc2136Provider(Rfc2136Settings settings, Clock clock) {
        this.settings = settings;
        this.zone = DnsNameSyntax.parse(settings.zone());
        this.key = new TSIG(
                TSIG.algorithmToName(settings.algorithm()),
                DnsNameSyntax.parse(settings.keyName()),
                new SecretKeySpec(Base64.getDecoder().decode(settings.secret().strip()), settings.algorithm()),
                clock);
        this.interpreter = new UpdateReplyInterpreter(settings, clock);
        this.servers = new AuthoritativeServers(zone, settings.authoritativeServers(), settings.epochTtlSeconds());
        this.warmUp = CompletableFuture.runAsync(
                this::warmUp, task -> DaemonThreads.create("dns-warm-up", task).start());
    }

    @Override
    public String name() {
        return "rfc2136 " + settings.zone() + " at " + settings.updateServer();
    }

    /**
     * {@inheritDoc}
     *
     * <p>A name without addresses has its A and AAAA records deleted; other record types are left untouched. An invalid
     * name or address returns {@link Result#REJECTED}. After {@link Result#UNKNOWN}, retry or read back.
     *
     * <p>Groups are packed into as few messages as possible, each applied atomically. DNS allows 65,535 bytes, or about
     * 280 groups with two short names each. Multiple messages are pipelined on one connection.
     */
    @Override
    public List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout) {
        if (closed) {
            PublishOutcome closedOutcome =
                    new PublishOutcome(Result.UNKNOWN, name() + " is closed: this process is stopping");
            return Collections.nCopies(desired.size(), closedOutcome);
        }
        return new UpdateBatch(settings, zone, key, interpreter, stateCache, sizeLimit, timeout).run(desired);
    }

    /**
     * {@inheritDoc}
     *
     * <p>Queries like a client: unsigned, one query per RRset, all at once. Small batches use UDP, large ones TCP.
     */
    @Override
    public List<List<VerificationResult>> readBack(List<DesiredRecords> desired, Duration timeout) {
        return servers.readBack(desired, timeout, (server, epochName, published) -> {
            if (server.equals(settings.updateServer())) {
                stateCache.put(epochName, published);
            }
        });
    }

    /**
     * Returns problems that would block publishing these records, and zone problems that a read-back cannot detect;
     * empty if there are none. Used at startup and by the periodic verification. Sends the update with a prerequisite
     * that never holds, which tests the key, clock and zone without changing anything. With BIND it also tests the
     * update policy; other servers may check theirs only if the prerequisite holds.
     */
    @Override
    public List<Problem> warnings(DesiredRecords desired, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        if (closed) {
            return List.of(DnsProvider.checkFailed(name() + " is closed"));
        }
        GroupRecords records;
        try {
            records = new GroupRecords(zone, desired, settings.epochTtlSeconds());
        } catch (IllegalArgumentException e) {
            return List.of(DnsProvider.checkFailed(String.valueOf(e.getMessage())));
        }
        Update dryRun = new Update(zone);
        records.addTo(dryRun, IMPOSSIBLE_STATE);
        DnsReply dryRunReply = DnsClient.update(
                        settings.updateServer(), List.of(SignedRequest.signed(dryRun, key)), false, deadline)
                .get(0);
        if (!UpdateReplyInterpreter.isPrerequisiteFailure(dryRunReply)) {
            return List.of(
                    UpdateReplyInterpreter.isAccepted(dryRunReply)
                            ? Problem.warning(
                                    ProblemCode.DNS_PREREQUISITES_IGNORED,
                                    settings.updateServer() + " accepted an update whose prerequisite does not hold,"
                                            + " so it does not reject updates of old epochs.",
                                    "Use another DNS server.")
                            : DnsProvider.checkFailed(
                                    interpreter.outcome(dryRunReply).detail()));
        }
        DnsReply reply = querySoa(deadline);
        Message message = reply.message();
        if (reply.kind() != DnsReply.Kind.ANSWERED || message == null) {
            return List.of(DnsProvider.checkFailed(interpreter.outcome(reply).detail()));
        }
        for (Record record : message.getSection(Section.ANSWER)) {
            if (record instanceof SOARecord soa) {
                Problem warning = NegativeTtl.warning(zone, soa);
                return warning == null ? List.of() : List.of(warning);
            }
        }
        return List.of(
                DnsProvider.checkFailed(settings.updateServer() + " has no SOA record for zone " + settings.zone()));
    }

    private DnsReply querySoa(long deadlineNanos) {
        return DnsClient.query(
                        settings.updateServer(),
                        List.of(ZoneReader.query(zone, Type.SOA, new HashSet<>(), key)),
                        deadlineNanos)
                .get(0);
    }

    /** Exercises the update path to load its classes and initialize the HMAC and sockets. Does not modify the zone. */
    private void warmUp() {
        DesiredRecords example = new DesiredRecords(
                "warm-up",
                0,
                "_ha-epoch.warm-up",
                List.of(new DesiredRecords.AddressName("warm-up", List.of("127.0.0.1"), 1)));
        GroupRecords records = new GroupRecords(zone, example, settings.epochTtlSeconds());
        for (int round = 0; round < WARM_UP_ROUNDS; round++) {
            ZoneReader.readAll(settings.updateServer(), List.of(records), key, System.nanoTime() + WARM_UP_NANOS);
            List<Problem> problems = warnings(example, Duration.ofNanos(WARM_UP_NANOS));
            if (!problems.isEmpty()) {
                return; // the next publish or check reports the problem
            }
        }
    }

    /** Whether the warm-up has finished, successfully or not. */
    boolean isWarm() {
        return warmUp.isDone();
    }

    @Override
    public void close() {
        closed = true;
        servers.close();
    }
}
