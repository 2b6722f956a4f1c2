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
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.client.AuthoritativeServers;
import org.haarbiter.dns.client.DnsClient;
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
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;
import org.xbill.DNS.Update;

/**
 * A zone that takes signed dynamic updates. Each update is a compare-and-set on the TXT record that holds the group's epoch. It is
 * applied whole, or not at all if another writer came in between. An update whose answer is lost may be applied later (TSIG lets
 * it in for 300 s). Its prerequisite then fails, unless nothing has changed since.
 *
 * <p>Thread-safe. Calls block the caller for at most their limit.
 */
public final class Rfc2136Provider implements DnsProvider {

    /** A condition that can't hold: its epoch text isn't a number, so we never write it. */
    private static final PublishedState IMPOSSIBLE_STATE = new PublishedState("trial", 0, Set.of());

    private static final int WARM_UP_ROUNDS = 20;
    private static final long WARM_UP_NANOS = 500_000_000L;

    private final Rfc2136Settings settings;
    private final Name zone;
    private final TSIG key;
    private final UpdateReplyInterpreter interpreter;

    /** The zone's state as it was last seen, by epoch name. It is a hint that saves the read; the server checks it. */
    private final ConcurrentHashMap<Name, PublishedState> stateCache = new ConcurrentHashMap<>();

    private final AdaptiveSizeLimit sizeLimit = new AdaptiveSizeLimit();
    private final AuthoritativeServers servers;
    private final CompletableFuture<Void> warmUp;
    private volatile boolean closed;

    /** Starts to warm up in the background; a process's first update would else take some 50 ms longer. */
    public Rfc2136Provider(Rfc2136Settings settings) {
        this(settings, Clock.systemUTC());
    }

    Rfc2136Provider(Rfc2136Settings settings, Clock clock) {
        this.settings = settings;
        try {
            this.zone = Name.fromString(settings.zone(), Name.root);
            this.key = new TSIG(
                    TSIG.algorithmToName(settings.algorithm()),
                    Name.fromString(settings.keyName(), Name.root),
                    new SecretKeySpec(
                            Base64.getDecoder().decode(settings.secret().strip()), settings.algorithm()),
                    clock);
        } catch (TextParseException e) {
            throw new IllegalArgumentException("the settings were checked, yet: " + e.getMessage(), e);
        }
        this.interpreter = new UpdateReplyInterpreter(settings, clock);
        this.servers = new AuthoritativeServers(zone, settings.authoritativeServers(), settings.epochTtlSeconds());
        this.warmUp = CompletableFuture.runAsync(this::warmUp, task -> {
            Thread thread = new Thread(task, "dns-warm-up");
            thread.setDaemon(true);
            thread.start();
        });
    }

    @Override
    public String name() {
        return "rfc2136 " + settings.zone() + " at " + settings.updateServer();
    }

    /**
     * {@inheritDoc}
     *
     * <p>A name without addresses loses its A and AAAA records; records of other types there are not ours, and stay. A wrong
     * name or address gives {@link Result#REJECTED}. After {@link Result#UNKNOWN} ask again, or read back.
     */
    @Override
    public PublishOutcome publish(DesiredRecords desired, Duration timeout) {
        return publish(List.of(desired), timeout).get(0);
    }

    /**
     * {@inheritDoc}
     *
     * <p>The groups go in as few messages as possible, each applied whole or not at all. DNS allows 65,535 bytes, which is some 280
     * groups of two short names. Several messages follow each other on one connection without a wait.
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
     * <p>Asks as a client would: unsigned, one query for each record, by UDP, by TCP where the answer is cut.
     */
    @Override
    public List<VerificationResult> readBack(DesiredRecords desired, Duration timeout) {
        return readBack(List.of(desired), timeout).get(0);
    }

    /**
     * {@inheritDoc}
     *
     * <p>Asks as a client would, unsigned, one query for each record, all at once: a few by UDP, many by TCP.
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
     * Obstacles to publishing these names, and zone problems that a read-back can't show, as sentences; empty if all is well. For
     * start-up and the regular check of served names. The method sends the update with a condition that never holds, which tests key,
     * clock and zone without changing anything. With BIND it tests the policy too; other servers may check theirs only when the
     * condition holds.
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

    /** Runs the code path of an update, so that its classes, the HMAC and the sockets are ready. Changes nothing anywhere. */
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
                return; // no use in going on; whoever publishes or checks is told
            }
        }
    }

    /** True once the warm-up that the constructor started has ended, whether or not the server answered. */
    boolean isWarm() {
        return warmUp.isDone();
    }

    @Override
    public void close() {
        closed = true;
        servers.close();
    }
}
