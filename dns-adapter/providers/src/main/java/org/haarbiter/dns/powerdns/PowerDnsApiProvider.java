package org.haarbiter.dns.powerdns;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.client.AuthoritativeServers;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.haarbiter.dns.client.GroupRecords;
import org.haarbiter.dns.client.GroupRecords.AddressRecords;
import org.haarbiter.dns.client.GroupRecords.PublishedState;
import org.haarbiter.dns.client.GroupRecords.RecordKey;
import org.haarbiter.dns.client.NegativeTtl;
import org.haarbiter.dns.client.RecordComparison;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Tokenizer;
import org.xbill.DNS.Type;

/**
 * Updates a PowerDNS zone through its HTTP API; see the package documentation for the API's limitations. A group's
 * RRsets change atomically. The read-back queries the DNS servers, not the API, because only what resolvers see
 * matters.
 *
 * <p>Thread-safe. Calls block for at most their timeout.
 */
public final class PowerDnsApiProvider implements DnsProvider {

    private static final int EPOCH_TTL_SECONDS = 1;
    private static final Set<Integer> READ_TYPES = Set.of(Type.A, Type.AAAA, Type.TXT, Type.CNAME, Type.SOA);
    private static final Set<String> KINDS_WITH_SECONDARIES = Set.of("Master", "Primary", "Producer");

    private final PowerDnsApiSettings settings;
    private final Name zone;
    private final PowerDnsApi api;
    private final AuthoritativeServers servers;

    /** Set while the secondaries have not been notified of a zone change. */
    private final AtomicBoolean notifyPending = new AtomicBoolean();

    private volatile boolean closed;

    /**
     * Creates the provider without sending any request.
     *
     * @throws org.haarbiter.common.settings.SettingsException if the certificates cannot be used
     */
    public PowerDnsApiProvider(PowerDnsApiSettings settings) {
        this.settings = settings;
        this.zone = DnsNameSyntax.parse(settings.zone());
        this.api = new PowerDnsApi(settings);
        this.servers = new AuthoritativeServers(zone, settings.authoritativeServers(), EPOCH_TTL_SECONDS);
    }

    @Override
    public String name() {
        return "powerdns-api " + settings.zone() + " at " + settings.server();
    }

    /** The records that the API reports for some names. */
    private record FetchedRecords(Map<RecordKey, List<Record>> records, boolean hasSecondaries) {
        RecordComparison compare(GroupRecords desired) {
            return RecordComparison.of(desired, rrset -> {
                List<Record> found = records.getOrDefault(rrset, List.of());
                // Fall back to the CNAME, as a DNS server would.
                return found.isEmpty()
                        ? records.getOrDefault(new RecordKey(rrset.name(), Type.CNAME), List.of())
                        : found;
            });
        }
    }

    /**
     * {@inheritDoc}
     *
     * <p>A newer epoch blocks a group's update only if the preceding read sees it. An epoch written between the read
     * and the update is overwritten.
     */
    @Override
    public List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout) {
        if (closed) {
            PublishOutcome closedOutcome =
                    new PublishOutcome(Result.UNKNOWN, name() + " is closed: this process is stopping");
            return Collections.nCopies(desired.size(), closedOutcome);
        }
        long deadline = System.nanoTime() + timeout.toNanos();
        List<GroupUpdate> updates = desired.stream().map(this::prepare).toList();
        try {
            List<GroupUpdate> pending = pending(updates);
            if (!pending.isEmpty()) {
                FetchedRecords fetched = fetchRecords(pending, deadline);
                pending.forEach(update -> evaluate(update, fetched.compare(update.records())));
                replace(pending(updates), fetched.hasSecondaries(), deadline);
            }
            notifySecondaries(deadline);
        } catch (PowerDnsException e) {
            PublishOutcome outcome = toOutcome(e);
            for (GroupUpdate update : updates) {
                // For published groups, the records were written and only the NOTIFY failed.
                if (update.outcome == null || update.outcome.result() == Result.PUBLISHED) {
                    update.outcome = outcome;
                }
            }
        }
        return updates.stream().map(GroupUpdate::outcome).toList();
    }

    /** The state of one group's update in progress. */
    private static final class GroupUpdate {
        final DesiredRecords desired;
        final @Nullable GroupRecords records;
        Set<RecordKey> absent = Set.of();

        @Nullable
        PublishOutcome outcome;

        GroupUpdate(DesiredRecords desired, @Nullable GroupRecords records) {
            this.desired = desired;
            this.records = records;
        }

        GroupRecords records() {
            if (records == null) {
                throw new IllegalStateException("an invalid group has no records and must already have an outcome");
            }
            return records;
        }

        PublishOutcome outcome() {
            if (outcome == null) {
                throw new IllegalStateException("neither written nor rejected: " + desired.group());
            }
            return outcome;
        }
    }

    private GroupUpdate prepare(DesiredRecords desired) {
        try {
            return new GroupUpdate(desired, new GroupRecords(zone, desired, EPOCH_TTL_SECONDS));
        } catch (IllegalArgumentException e) {
            GroupUpdate invalid = new GroupUpdate(desired, null);
            invalid.outcome = new PublishOutcome(Result.REJECTED, String.valueOf(e.getMessage()));
            return invalid;
        }
    }

    private static List<GroupUpdate> pending(List<GroupUpdate> updates) {
        return updates.stream().filter(update -> update.outcome == null).toList();
    }

    private static PublishOutcome toOutcome(PowerDnsException error) {
        return new PublishOutcome(
                error.kind() == PowerDnsException.Kind.UNKNOWN ? Result.UNKNOWN : Result.REJECTED, error.message());
    }

    private FetchedRecords fetchRecords(List<GroupUpdate> updates, long deadline) throws PowerDnsException {
        Set<Name> names = new TreeSet<>();
        updates.forEach(update -> names.addAll(update.records().allNames()));
        return fetchRecords(names, deadline);
    }

    private FetchedRecords fetchRecords(Set<Name> names, long deadline) throws PowerDnsException {
        Map<RecordKey, List<Record>> records = new HashMap<>();
        boolean hasSecondaries = false;
        for (JsonNode response : api.getRecords(names, deadline)) {
            hasSecondaries |=
                    KINDS_WITH_SECONDARIES.contains(response.path("kind").asText());
            for (JsonNode rrset : response.path("rrsets")) {
                int type = Type.value(rrset.path("type").asText());
                if (READ_TYPES.contains(type)) {
                    Name name = name(rrset.path("name").asText());
                    records.put(new RecordKey(name, type), parseRecords(name, type, rrset));
                }
            }
        }
        return new FetchedRecords(records, hasSecondaries);
    }

    private Name name(String text) throws PowerDnsException {
        try {
            return Name.fromString(text, Name.root);
        } catch (TextParseException e) {
            throw unreadable("name '" + text + "'", e);
        }
    }

    private List<Record> parseRecords(Name name, int type, JsonNode rrset) throws PowerDnsException {
        List<Record> records = new ArrayList<>();
        for (JsonNode record : rrset.path("records")) {
            String content = record.path("content").asText();
            if (record.path("disabled").asBoolean()) {
                continue; // not served
            }
            try {
                records.add(Record.fromString(
                        name, type, DClass.IN, rrset.path("ttl").asLong(), new Tokenizer(content), Name.root));
            } catch (IOException e) {
                throw unreadable(Type.string(type) + " record of " + name + ", '" + content + "'", e);
            }
        }
        return records;
    }

    private PowerDnsException unreadable(String subject, IOException cause) {
        return new PowerDnsException(
                PowerDnsException.Kind.REJECTED,
                settings.server() + ": " + subject + " cannot be parsed: " + cause.getMessage()
                        + " (correct it in PowerDNS)");
    }

    private void evaluate(GroupUpdate update, RecordComparison comparison) {
        GroupRecords records = update.records();
        PublishedState published = comparison.published();
        if (published == null) {
            update.outcome = new PublishOutcome(Result.REJECTED, settings.server() + ": " + comparison.detail());
        } else if (published.isNewerThan(records.epoch())) {
            update.outcome = new PublishOutcome(
                    Result.NEWER_EPOCH,
                    records.epochName() + " holds epoch " + published.epoch() + ", newer than " + records.epoch()
                            + " of group " + update.desired.group()
                            + ": another leader has published a later switch. Nothing"
                            + " was changed",
                    published.epoch());
        } else if (comparison.state() == VerificationResult.State.MATCHES) {
            update.outcome = new PublishOutcome(Result.PUBLISHED, "");
        } else {
            update.absent = published.absent();
        }
    }

    /**
     * Replaces the records of all groups in one request. If its content is rejected, the batch is bisected, so that one
     * group does not block the others.
     */
    private void replace(List<GroupUpdate> updates, boolean hasSecondaries, long deadline) {
        if (updates.isEmpty()) {
            return;
        }
        try {
            api.patch(buildPatch(updates), deadline);
            updates.forEach(update -> update.outcome = new PublishOutcome(Result.PUBLISHED, ""));
            if (hasSecondaries) {
                notifyPending.set(true);
            }
        } catch (PowerDnsException e) {
            int half = updates.size() / 2;
            if (e.kind() == PowerDnsException.Kind.CONTENT_REJECTED && half > 0) {
                replace(updates.subList(0, half), hasSecondaries, deadline);
                replace(updates.subList(half, updates.size()), hasSecondaries, deadline);
                return;
            }
            PublishOutcome outcome = e.kind() == PowerDnsException.Kind.UNKNOWN
                    ? new PublishOutcome(
                            Result.UNKNOWN,
                            e.message() + ". The update may still be applied; if it overwrites a newer one, the next"
                                    + " periodic read-back repairs the records")
                    : toOutcome(e);
            updates.forEach(update -> update.outcome = outcome);
        }
    }

    private static JsonNode buildPatch(List<GroupUpdate> updates) {
        ObjectNode patch = JsonNodeFactory.instance.objectNode();
        ArrayNode rrsets = patch.putArray("rrsets");
        for (GroupUpdate update : updates) {
            GroupRecords records = update.records();
            for (AddressRecords name : records.names()) {
                for (int type : GroupRecords.addressTypes()) {
                    if (!name.addresses(type).isEmpty()) {
                        addRrset(rrsets, name.name(), type, name.ttlSeconds(), name.addresses(type));
                    } else if (!update.absent.contains(new RecordKey(name.name(), type))) {
                        addRrset(rrsets, name.name(), type, name.ttlSeconds(), Set.of());
                    }
                }
            }
            addRrset(rrsets, records.epochName(), Type.TXT, EPOCH_TTL_SECONDS, Set.of("\"" + records.epoch() + "\""));
        }
        return patch;
    }

    private static void addRrset(ArrayNode rrsets, Name name, int type, int ttlSeconds, Collection<String> contents) {
        ObjectNode rrset = rrsets.addObject()
                .put("name", name.toString())
                .put("type", Type.string(type))
                .put("changetype", contents.isEmpty() ? "DELETE" : "REPLACE");
        if (!contents.isEmpty()) {
            rrset.put("ttl", ttlSeconds);
            ArrayNode records = rrset.putArray("records");
            contents.forEach(
                    content -> records.addObject().put("content", content).put("disabled", false));
        }
    }

    private void notifySecondaries(long deadline) throws PowerDnsException {
        if (!notifyPending.getAndSet(false)) {
            return;
        }
        try {
            api.notifySecondaries(deadline);
        } catch (PowerDnsException e) {
            notifyPending.set(true);
            throw new PowerDnsException(
                    e.kind(), "the zone was updated, but its secondaries could not be notified: " + e.message());
        }
    }

    @Override
    public List<List<VerificationResult>> readBack(List<DesiredRecords> desired, Duration timeout) {
        return servers.readBack(desired, timeout, (server, epochName, published) -> {});
    }

    /** Checks that the API accepts the key for this zone, and reports zone settings that hinder propagation. */
    @Override
    public List<Problem> warnings(DesiredRecords desired, Duration timeout) {
        if (closed) {
            return List.of(DnsProvider.checkFailed(name() + " is closed"));
        }
        long deadline = System.nanoTime() + timeout.toNanos();
        List<Problem> warnings = new ArrayList<>();
        try {
            JsonNode zoneInfo = api.getZone(deadline);
            String soaEditApi = zoneInfo.path("soa_edit_api").asText();
            if (KINDS_WITH_SECONDARIES.contains(zoneInfo.path("kind").asText())
                    && (soaEditApi.isEmpty() || soaEditApi.equals("OFF"))) {
                warnings.add(Problem.warning(
                        ProblemCode.DNS_SERIAL_NOT_INCREASED,
                        "SOA-EDIT-API is '" + soaEditApi + "' in zone " + zone + " and should be DEFAULT or INCREASE."
                                + " The serial does not increase, so secondaries do not transfer changes.",
                        "Run: pdnsutil set-meta " + zone.toString(true) + " SOA-EDIT-API INCREASE"));
            }
            for (Record record : fetchRecords(Set.of(zone), deadline)
                    .records()
                    .getOrDefault(new RecordKey(zone, Type.SOA), List.of())) {
                Problem warning = record instanceof SOARecord soa ? NegativeTtl.warning(zone, soa) : null;
                if (warning != null) {
                    warnings.add(warning);
                }
            }
        } catch (PowerDnsException e) {
            warnings.add(DnsProvider.checkFailed(e.message()));
        }
        return warnings;
    }

    /** Closes the provider without changing the zone. */
    @Override
    public void close() {
        closed = true;
        servers.close();
    }
}
