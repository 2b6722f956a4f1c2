package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.haarbiter.admin.EventView;
import org.haarbiter.admin.LogView;
import org.haarbiter.admin.OutageView;
import org.haarbiter.admin.SwitchView;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchStep;
import org.haarbiter.master.core.state.WriteOutage;
import org.jspecify.annotations.Nullable;

/** Puts the lines of the switch log together to switches: one for each epoch of a group. */
final class SwitchLog {
    private static final String MICROS = "_micros";
    private static final String SAW = "saw_";

    /** The maximum size of an answer's events, in characters. An answer is written as a whole, and a master's heap is small. */
    private static final int LONGEST = 1_000_000;

    /** The lines that are shown with the switch of their epoch, though they are no steps of it. */
    private static final Set<String> OF_A_SWITCH = Set.of("hook-ended", "note");

    private static final List<String> PHASES =
            List.of("prepared", "start_committed", "sealed", "drained", "choice_committed", "promoted", "names");

    private record Key(String group, long epoch) {}

    private SwitchLog() {}

    /**
     * The part of the switch log that the query selects.
     *
     * @param past the known part of the log, oldest first; it may be more than the state has
     */
    static LogView of(List<AuditEvent> past, ClusterState state, MasterFacts facts, AdminBackend.LogQuery query)
            throws AdminException {
        String wanted = query.group();
        if (wanted != null
                && state.group(wanted) == null
                && !state.endpoints().containsKey(wanted)
                && past.stream().noneMatch(e -> e.group().equals(wanted))) {
            throw Views.noGroup(wanted, state.groups().keySet());
        }
        Map<Key, List<AuditEvent>> steps = new LinkedHashMap<>();
        List<AuditEvent> others = new ArrayList<>();
        for (AuditEvent event : past) {
            boolean otherGroup = wanted != null && !event.group().equals(wanted);
            boolean otherEpoch = query.epoch() != 0 && event.epoch() != query.epoch();
            if (otherGroup || otherEpoch || event.index() <= query.afterIndex()) {
                continue;
            }
            if (SwitchStep.of(event) != null) {
                steps.computeIfAbsent(new Key(event.group(), event.epoch()), k -> new ArrayList<>())
                        .add(event);
            } else {
                others.add(event);
            }
        }
        others.removeIf(event -> {
            List<AuditEvent> ofSwitch =
                    OF_A_SWITCH.contains(event.kind()) ? steps.get(new Key(event.group(), event.epoch())) : null;
            return ofSwitch != null && ofSwitch.add(event);
        });
        steps.values().removeIf(events -> events.get(0).wallMillis() < query.sinceWallMillis());
        boolean cut = wanted == null
                && query.sinceWallMillis() == 0
                && query.afterIndex() == 0
                && past.size() >= ClusterState.RECENT_LIMIT;
        if (cut) {
            steps.entrySet().removeIf(one -> onlyItsEnd(state, one.getKey(), one.getValue()));
        }
        others.removeIf(event -> event.wallMillis() < query.sinceWallMillis() || !wanted(event, query));
        List<SwitchView> switches = new ArrayList<>();
        steps.forEach((key, events) -> {
            SwitchView one = one(state, facts, key, events);
            if (wanted(one, query)) {
                switches.add(one);
            }
        });
        // By their first entries, so that two groups' switches of one storm stand in the order in which they began.
        Collections.reverse(switches);
        Collections.reverse(others);
        int room = LONGEST;
        List<SwitchView> kept = new ArrayList<>();
        for (SwitchView one : switches) {
            if (kept.size() == query.limit() || room <= 0) {
                break;
            }
            kept.add(one);
            room -= one.events().stream().mapToInt(SwitchLog::length).sum();
        }
        boolean more = switches.size() > kept.size();
        long oldest = more ? kept.get(kept.size() - 1).events().get(0).index() : 0;
        List<EventView> events = new ArrayList<>();
        for (AuditEvent other : others) {
            if (events.size() == query.limit() || room <= 0 || other.index() < oldest) {
                break;
            }
            EventView event = event(other);
            events.add(event);
            room -= length(event);
        }
        return new LogView(
                wanted == null ? "" : wanted,
                kept,
                events,
                more,
                cut ? past.get(0).wallMillis() : 0);
    }

    /** True if the switch is over, and began before the entries that were read. Its last steps don't say what it was. */
    private static boolean onlyItsEnd(ClusterState state, Key key, List<AuditEvent> events) {
        Group group = state.group(key.group());
        return find(events, SwitchStep.SWITCH_STARTED) == null
                && find(events, SwitchStep.GROUP_ADOPTED) == null
                && (group == null || group.epoch() != key.epoch() || group.phase() instanceof Phase.Steady);
    }

    private static int length(EventView event) {
        return event.text().length()
                + event.details().values().stream().mapToInt(String::length).sum();
    }

    /** The switches of one group, oldest first. */
    static List<SwitchView> switches(List<AuditEvent> past, ClusterState state, MasterFacts facts, String group) {
        Map<Key, List<AuditEvent>> steps = new LinkedHashMap<>();
        for (AuditEvent event : past) {
            if (event.group().equals(group) && SwitchStep.of(event) != null) {
                steps.computeIfAbsent(new Key(group, event.epoch()), k -> new ArrayList<>())
                        .add(event);
            }
        }
        List<SwitchView> switches = new ArrayList<>();
        steps.forEach((key, events) -> switches.add(one(state, facts, key, events)));
        return switches;
    }

    private static boolean wanted(SwitchView one, AdminBackend.LogQuery query) {
        String member = query.member();
        return one.times().startedWallMillis() <= query.untilWallMillis()
                && (query.kind() == null || one.kind().equals(query.kind()))
                && names(one.origin().by(), query.by())
                && (member == null || member.equals(one.from()) || member.equals(one.to()));
    }

    private static boolean wanted(AuditEvent event, AdminBackend.LogQuery query) {
        String member = query.member();
        return event.wallMillis() <= query.untilWallMillis()
                && (query.kind() == null || event.kind().equals(query.kind()))
                && names(event.by(), query.by())
                && (member == null
                        || member.equals(event.details().get("member"))
                        || event.details().containsKey("address_" + member));
    }

    private static boolean names(String by, @Nullable String part) {
        return part == null || by.toLowerCase(Locale.ROOT).contains(part.toLowerCase(Locale.ROOT));
    }

    private static SwitchView one(ClusterState state, MasterFacts facts, Key key, List<AuditEvent> events) {
        AuditEvent first = events.get(0);
        AuditEvent started = find(events, SwitchStep.SWITCH_STARTED);
        AuditEvent adopted = find(events, SwitchStep.GROUP_ADOPTED);
        AuditEvent chosen = find(events, SwitchStep.CANDIDATE_CHOSEN);
        AuditEvent completed = find(events, SwitchStep.SWITCH_COMPLETED);
        boolean abandoned = find(events, SwitchStep.SWITCH_ABANDONED) != null;
        Group group = state.group(key.group());
        boolean present = group != null && group.epoch() == key.epoch();
        String from = detail(started, "from");
        String to = detail(chosen, "candidate");
        if (abandoned) {
            to = from;
        } else if (to.isEmpty()) {
            to = detail(adopted, "primary");
        }
        TreeMap<String, Double> phases = new TreeMap<>();
        TreeMap<String, String> evidence = new TreeMap<>();
        for (AuditEvent event : events) {
            event.details().forEach((name, value) -> {
                if (name.endsWith(MICROS)) {
                    phases.put(name.substring(0, name.length() - MICROS.length()), Long.parseLong(value) / 1_000.0);
                }
            });
        }
        if (started != null) {
            started.details().forEach((name, value) -> {
                if (name.startsWith(SAW)) {
                    evidence.put(name.substring(SAW.length()), value);
                }
            });
        }
        Member old = group == null ? null : group.members().get(from);
        WriteOutage outage = started == null ? null : WriteOutage.of(started);
        if (completed != null) {
            outage = WriteOutage.of(completed);
        }
        AuditEvent beginning = started != null ? started : adopted;
        return new SwitchView(
                key.group(),
                key.epoch(),
                kind(started, adopted, abandoned),
                outcome(abandoned, completed, present),
                new SwitchView.Origin(
                        detail(started, "trigger"),
                        beginning == null ? "" : beginning.by(),
                        started != null ? started.text() : detail(adopted, "evidence"),
                        old == null ? "" : old.site(),
                        outage != null && outage.drill()),
                from,
                to,
                new SwitchView.Safety(
                        detail(started, "accept_data_loss").equals("true"),
                        detail(chosen, "proof"),
                        detail(chosen, "up_to")),
                new SwitchView.Times(
                        outage == null
                                ? null
                                : outageView(
                                        outage,
                                        completed == null ? null : completed.wallMillis(),
                                        dnsDelayMillis(phases)),
                        first.wallMillis(),
                        completed == null ? -1 : Math.max(0, completed.wallMillis() - first.wallMillis()),
                        phases,
                        timeline(phases)),
                names(facts, group, present, find(events, SwitchStep.NAMES_PUBLISHED) != null),
                evidence,
                // A hook before the switch ended before its first step.
                events.stream()
                        .sorted(Comparator.comparingLong(AuditEvent::index))
                        .map(SwitchLog::event)
                        .toList());
    }

    /**
     * An outage for the API.
     *
     * @param endedAtMillis when a primary was writable again, by the wall clock; null if that is not known
     */
    static OutageView outageView(WriteOutage outage, @Nullable Long endedAtMillis, @Nullable Long dnsDelayMillis) {
        return new OutageView(
                outage.startedAtMillis(),
                endedAtMillis == null ? null : outage.totalMillis(endedAtMillis),
                outage.planned() ? null : outage.detection().millis(),
                endedAtMillis == null ? null : outage.failoverMillis(endedAtMillis),
                endedAtMillis == null ? outage.detection().lowerBound() : outage.isLowerBound(endedAtMillis),
                dnsDelayMillis);
    }

    /** Both phases count from the choice of the candidate. A leader that did not see the choice logs 0 for DNS. */
    private static @Nullable Long dnsDelayMillis(Map<String, Double> phases) {
        Double names = phases.get("names");
        Double promoted = phases.get("promoted");
        return names == null || names == 0 || promoted == null ? null : Math.max(0, Math.round(names - promoted));
    }

    /** The phases follow each other. Only DNS is written beside the promotion, from the choice on. */
    private static List<SwitchView.Span> timeline(Map<String, Double> phases) {
        List<SwitchView.Span> spans = new ArrayList<>();
        double at = 0;
        for (String name : PHASES) {
            Double millis = phases.get(name);
            if (millis != null) {
                spans.add(new SwitchView.Span(name, at, at + millis));
                at += name.equals("promoted") ? 0 : millis;
            }
        }
        return spans;
    }

    private static String kind(@Nullable AuditEvent started, @Nullable AuditEvent adopted, boolean abandoned) {
        if (adopted != null) {
            return "adoption";
        }
        if (started == null) {
            return "unknown";
        }
        // Only a planned switch is ever abandoned.
        if (abandoned || detail(started, "planned").equals("true")) {
            return "switchover";
        }
        return detail(started, "trigger").equals("MANUAL") ? "manual" : "failover";
    }

    private static String outcome(boolean abandoned, @Nullable AuditEvent completed, boolean present) {
        if (abandoned) {
            return "abandoned";
        }
        if (completed != null) {
            return "completed";
        }
        return present ? "under-way" : "superseded";
    }

    private static String names(MasterFacts facts, @Nullable Group group, boolean present, boolean published) {
        if (published) {
            return "served";
        }
        boolean kept = group != null
                && (group.names().publishedEpoch() > 0 || facts.zone().names().apply(group.name()) != null);
        return kept && present ? "pending" : "none";
    }

    private static @Nullable AuditEvent find(List<AuditEvent> events, SwitchStep step) {
        return events.stream().filter(e -> SwitchStep.of(e) == step).findFirst().orElse(null);
    }

    private static String detail(@Nullable AuditEvent event, String name) {
        return event == null ? "" : event.details().getOrDefault(name, "");
    }

    private static EventView event(AuditEvent event) {
        return new EventView(
                event.index(),
                event.wallMillis(),
                event.group(),
                event.epoch(),
                event.kind(),
                event.by(),
                event.text(),
                event.details());
    }
}
