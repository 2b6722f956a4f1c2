package org.haarbiter.master.core.rules;

import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.DnsEntries.DnsPublished;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.dns.TrafficClass;

/** The rules about a group's DNS records. Stateless. */
final class DnsRules {
    private DnsRules() {}

    /** {@link Rule#DNS_PUBLISHED}. */
    static Verdict checkPublished(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (snapshot.observations().dns().verifiedEpoch() != group.epoch()
                || group.dns().publishedEpoch() >= group.epoch()) {
            return new Skip(
                    group.dns().publishedEpoch() >= group.epoch()
                            ? "DNS shows epoch " + group.epoch()
                            : "DNS still shows epoch " + group.dns().publishedEpoch());
        }
        TreeMap<String, Long> durations =
                new TreeMap<>(Map.of("dns", snapshot.observations().dns().publicationMicros()));
        return new Fire(
                new DnsPublished(group.name(), group.epoch(), durations, snapshot.timestampMillis()),
                "DNS shows epoch " + group.epoch());
    }

    /** {@link Rule#TRAFFIC_CLASS_REMOVED}. */
    static Verdict checkClassRemoved(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String pendingClass = null;
        for (Map.Entry<String, TrafficClass> entry : group.dns().classes().entrySet()) {
            if (entry.getValue().target() != TrafficClass.Target.NONE) {
                continue;
            }
            if (snapshot.observations().dns().removedNames().contains(entry.getKey())) {
                return new Fire(
                        new DnsEntries.TrafficClassDeleted(group.name(), entry.getKey(), snapshot.timestampMillis()),
                        "no DNS server has records for '" + entry.getKey() + "' any more");
            }
            pendingClass = entry.getKey();
        }
        return new Skip(
                pendingClass == null
                        ? "no traffic class is being removed"
                        : "the DNS records of the removed traffic class '" + pendingClass
                                + "' are not verified to be gone");
    }
}
