package org.haarbiter.master.core.rules;

import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.NameEntries;
import org.haarbiter.master.core.state.NameEntries.NamesPublished;
import org.haarbiter.master.core.state.TrafficClass;

/** The rules about the names that the DNS servers show for a group. Stateless. */
final class Published {
    private Published() {}

    /** {@link Rule#NAMES_PUBLISHED}. */
    static Verdict switched(View view) {
        Group group = view.adopted();
        if (view.remembered().namesEpoch() != group.epoch() || group.names().publishedEpoch() >= group.epoch()) {
            return new Pass(
                    group.names().publishedEpoch() >= group.epoch()
                            ? "every DNS server shows epoch " + group.epoch()
                            : "DNS still shows epoch " + group.names().publishedEpoch());
        }
        TreeMap<String, String> times = new TreeMap<>();
        times.put("names_micros", Long.toString(view.remembered().namesMicros()));
        return new Act(
                new NamesPublished(group.name(), group.epoch(), times, view.wallMillis()),
                "every DNS server shows epoch " + group.epoch());
    }

    /** {@link Rule#CLASS_GONE}. */
    static Verdict classGone(View view) {
        Group group = view.adopted();
        String left = null;
        for (Map.Entry<String, TrafficClass> each : group.names().classes().entrySet()) {
            if (each.getValue().follows() != TrafficClass.Follows.NOBODY) {
                continue;
            }
            if (view.remembered().namesGone().contains(each.getKey())) {
                return new Act(
                        new NameEntries.ClassForgotten(group.name(), each.getKey(), view.wallMillis()),
                        "no DNS server shows '" + each.getKey() + "' any more");
            }
            left = each.getKey();
        }
        return new Pass(
                left == null
                        ? "no traffic class is to go"
                        : "the name of the removed class '" + left + "' isn't known to be gone from the DNS");
    }
}
