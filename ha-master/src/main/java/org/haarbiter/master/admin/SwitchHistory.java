package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.Proof;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.LossRevealed;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.audit.SwitchStep;
import org.haarbiter.master.core.state.audit.WriteOutage;
import org.jspecify.annotations.Nullable;

/** Assembles audit events into switches, one per group and epoch. */
final class SwitchHistory {
    private static final String EVIDENCE_PREFIX = "reported_";

    /**
     * The maximum size of a response's events, in characters. A response is built in memory, and a master's heap is
     * small.
     */
    private static final int MAX_RESPONSE_CHARS = 1_000_000;

    /** The kind of event that is shown with the switch of its epoch, although it is not a switch step. */
    private static final String HOOK_FINISHED = "hook-finished";

    private static final List<String> PHASES =
            List.of("prepared", "start_committed", "sealed", "drained", "candidate_committed", "promoted", "dns");

    /**
     * A period without writes that begins this close to the end of a switch continues the switch's outage. Two leaders
     * may have logged the two times.
     */
    private static final long CONTINUATION_MILLIS = 1_000;

    private record Key(String group, long epoch) {}

    private SwitchHistory() {}

    /**
     * Returns the part of the audit log that the query selects.
     *
     * @param history the available events, oldest first; may include more than the state retains
     */
    static AuditLogView query(
            List<AuditEvent> history, ClusterState state, MasterInfo masterInfo, AdminBackend.LogQuery query)
            throws AdminException {
        String groupFilter = query.group();
        if (groupFilter != null
                && state.group(groupFilter) == null
                && !state.endpoints().containsKey(groupFilter)
                && history.stream().noneMatch(e -> e.group().equals(groupFilter))) {
            throw Views.groupNotFound(groupFilter, state.groups().keySet());
        }
        Map<Key, List<AuditEvent>> steps = new LinkedHashMap<>();
        List<AuditEvent> otherEvents = new ArrayList<>();
        for (AuditEvent event : history) {
            boolean otherGroup = groupFilter != null && !event.group().equals(groupFilter);
            boolean otherEpoch = query.epoch() != 0 && event.epoch() != query.epoch();
            if (otherGroup || otherEpoch || event.index() <= query.afterIndex()) {
                continue;
            }
            if (SwitchStep.of(event) != null) {
                steps.computeIfAbsent(new Key(event.group(), event.epoch()), k -> new ArrayList<>())
                        .add(event);
            } else {
                otherEvents.add(event);
            }
        }
        Map<Key, Long> abortIndexes = abortedPreparations(history);
        otherEvents.removeIf(event -> {
            Key key = new Key(event.group(), event.epoch());
            List<AuditEvent> switchEvents = event.kind().equals(HOOK_FINISHED) ? steps.get(key) : null;
            return switchEvents != null
                    && Long.parseLong(event.details().getOrDefault("due_index", "0"))
                            > abortIndexes.getOrDefault(key, -1L)
                    && switchEvents.add(event);
        });
        steps.values().removeIf(events -> events.get(0).timestampMillis() < query.sinceMillis());
        boolean truncated = groupFilter == null
                && query.sinceMillis() == 0
                && query.afterIndex() == 0
                && history.size() >= ClusterState.MAX_RECENT_EVENTS;
        if (truncated) {
            steps.entrySet().removeIf(view -> isMissingStart(state, view.getKey(), view.getValue()));
        }
        otherEvents.removeIf(event -> event.timestampMillis() < query.sinceMillis() || !matches(event, query));
        List<SwitchView> switches = new ArrayList<>();
        Map<Key, String> revealedLosses = revealedLosses(history);
        List<AuditEvent> gaps =
                history.stream().filter(AvailabilityReport::isGap).toList();
        steps.forEach((key, events) -> {
            SwitchView view = switchView(state, masterInfo, key, events, revealedLosses.get(key), gaps);
            if (matches(view, query)) {
                switches.add(view);
            }
        });
        // Sort by first event, so that the switches of a mass failure are ordered by their start.
        Collections.reverse(switches);
        Collections.reverse(otherEvents);
        int remainingChars = MAX_RESPONSE_CHARS;
        List<SwitchView> selected = new ArrayList<>();
        for (SwitchView view : switches) {
            if (selected.size() == query.limit() || remainingChars <= 0) {
                break;
            }
            selected.add(view);
            remainingChars -=
                    view.events().stream().mapToInt(SwitchHistory::length).sum();
        }
        boolean hasMore = switches.size() > selected.size();
        long oldestIndex = hasMore ? selected.getLast().events().get(0).index() : 0;
        List<EventView> events = new ArrayList<>();
        for (AuditEvent other : otherEvents) {
            if (events.size() == query.limit() || remainingChars <= 0 || other.index() < oldestIndex) {
                break;
            }
            EventView event = eventView(other);
            events.add(event);
            remainingChars -= length(event);
        }
        return new AuditLogView(
                groupFilter == null ? "" : groupFilter,
                selected,
                events,
                hasMore,
                truncated ? history.get(0).timestampMillis() : 0);
    }

    /**
     * The index of the last aborted preparation, by the epoch that its switch would have had. Its hooks have that epoch
     * too, but do not belong to the later switch that gets it.
     */
    private static Map<Key, Long> abortedPreparations(List<AuditEvent> history) {
        Map<Key, Long> indexes = new LinkedHashMap<>();
        for (AuditEvent event : history) {
            if (event.kind().equals("preparation-aborted")) {
                indexes.put(new Key(event.group(), event.epoch() + 1), event.index());
            }
        }
        return indexes;
    }

    /**
     * True if the switch is over and began before the events that were read. Its last steps alone do not identify its
     * kind.
     */
    private static boolean isMissingStart(ClusterState state, Key key, List<AuditEvent> events) {
        Group group = state.group(key.group());
        return find(events, SwitchStep.SWITCH_STARTED) == null
                && find(events, SwitchStep.GROUP_ADOPTED) == null
                && (group == null || group.epoch() != key.epoch() || group.phase() instanceof Phase.Steady);
    }

    private static int length(EventView event) {
        return event.message().length()
                + event.details().values().stream().mapToInt(String::length).sum();
    }

    /** The switches of one group, oldest first. */
    static List<SwitchView> switches(
            List<AuditEvent> history, ClusterState state, MasterInfo masterInfo, String group) {
        Map<Key, List<AuditEvent>> steps = new LinkedHashMap<>();
        for (AuditEvent event : history) {
            if (event.group().equals(group) && SwitchStep.of(event) != null) {
                steps.computeIfAbsent(new Key(group, event.epoch()), k -> new ArrayList<>())
                        .add(event);
            }
        }
        List<SwitchView> switches = new ArrayList<>();
        Map<Key, String> revealedLosses = revealedLosses(history);
        List<AuditEvent> gaps =
                history.stream().filter(AvailabilityReport::isGap).toList();
        steps.forEach((key, events) ->
                switches.add(switchView(state, masterInfo, key, events, revealedLosses.get(key), gaps)));
        return switches;
    }

    /**
     * The evidence against each switch whose old primary has returned with lost writes. It also applies to the switches
     * that superseded that one.
     */
    private static Map<Key, String> revealedLosses(List<AuditEvent> history) {
        Map<Key, String> found = new LinkedHashMap<>();
        for (AuditEvent revealed : history) {
            if (revealed.kind().equals(LossRevealed.KIND)) {
                epochsOfLastReplacement(history, revealed)
                        .forEach(epoch -> found.put(new Key(revealed.group(), epoch), revealed.message()));
            }
        }
        return found;
    }

    private static List<Long> epochsOfLastReplacement(List<AuditEvent> history, AuditEvent revealed) {
        List<Long> epochs = new ArrayList<>();
        boolean replacing = false;
        for (AuditEvent event : history) {
            if (!event.group().equals(revealed.group()) || event.index() >= revealed.index()) {
                continue;
            }
            SwitchStep step = SwitchStep.of(event);
            if (step == SwitchStep.SWITCH_STARTED && detail(event, "from").equals(detail(revealed, "member"))) {
                epochs.clear();
                replacing = true;
            } else if (step == SwitchStep.CANDIDATE_SELECTED && replacing) {
                epochs.add(event.epoch());
            } else if (step == SwitchStep.SWITCH_COMPLETED) {
                replacing = false;
            }
        }
        return epochs;
    }

    private static boolean matches(SwitchView view, AdminBackend.LogQuery query) {
        String member = query.member();
        return view.startedAtMillis() <= query.untilMillis()
                && (query.kind() == null || view.kind().equals(query.kind()))
                && matchesActor(view.origin().actor(), query.actor())
                && (member == null || member.equals(view.from()) || member.equals(view.to()));
    }

    private static boolean matches(AuditEvent event, AdminBackend.LogQuery query) {
        String member = query.member();
        return event.timestampMillis() <= query.untilMillis()
                && (query.kind() == null || event.kind().equals(query.kind()))
                && matchesActor(event.actor(), query.actor())
                && (member == null
                        || member.equals(event.details().get("member"))
                        || event.details().containsKey("address_" + member));
    }

    private static boolean matchesActor(String actor, @Nullable String part) {
        return part == null || actor.toLowerCase(Locale.ROOT).contains(part.toLowerCase(Locale.ROOT));
    }

    private static SwitchView switchView(
            ClusterState state,
            MasterInfo masterInfo,
            Key key,
            List<AuditEvent> events,
            @Nullable String revealedLoss,
            List<AuditEvent> gaps) {
        AuditEvent first = events.get(0);
        AuditEvent started = find(events, SwitchStep.SWITCH_STARTED);
        AuditEvent adopted = find(events, SwitchStep.GROUP_ADOPTED);
        AuditEvent chosen = find(events, SwitchStep.CANDIDATE_SELECTED);
        AuditEvent completed = find(events, SwitchStep.SWITCH_COMPLETED);
        boolean aborted = find(events, SwitchStep.SWITCH_ABORTED) != null;
        Group group = state.group(key.group());
        boolean isCurrentEpoch = group != null && group.epoch() == key.epoch();
        String from = detail(started, "from");
        String to = detail(chosen, "candidate");
        if (aborted) {
            to = from;
        } else if (to.isEmpty()) {
            to = detail(adopted, "primary");
        }
        TreeMap<String, Double> phases = new TreeMap<>();
        TreeMap<String, String> evidence = new TreeMap<>();
        for (AuditEvent event : events) {
            event.switchFacts().phaseMicros().forEach((name, micros) -> phases.put(name, micros / 1_000.0));
        }
        if (started != null) {
            started.details().forEach((name, value) -> {
                if (name.startsWith(EVIDENCE_PREFIX)) {
                    evidence.put(name.substring(EVIDENCE_PREFIX.length()), value);
                }
            });
        }
        Member oldPrimary = group == null ? null : group.members().get(from);
        WriteOutage outage = started == null ? null : started.switchFacts().outage();
        if (completed != null) {
            outage = completed.switchFacts().outage();
        }
        Proof proof = chosen == null ? null : chosen.switchFacts().proof();
        if (proof != null && revealedLoss != null && !proof.loss().mayLoseWrites()) {
            proof = new Proof(
                    proof.basis(),
                    DataLoss.UNKNOWN,
                    "corrected later: " + revealedLoss + ". The proof was: " + proof.explanation());
        }
        AuditEvent firstStep = started != null ? started : adopted;
        return new SwitchView(
                key.group(),
                key.epoch(),
                kind(started, adopted, aborted),
                outcome(aborted, completed, isCurrentEpoch),
                new SwitchView.Origin(
                        detail(started, "trigger"),
                        firstStep == null ? "" : firstStep.actor(),
                        started != null ? started.message() : detail(adopted, "evidence"),
                        oldPrimary == null ? "" : oldPrimary.site(),
                        outage != null && outage.drill()),
                from,
                to,
                new SwitchView.Safety(
                        detail(started, "accept_data_loss").equals("true"),
                        proof == null ? null : proof.basis(),
                        proof == null ? null : proof.loss(),
                        proof == null ? "" : proof.explanation(),
                        detail(chosen, "target_position")),
                outage == null
                        ? null
                        : outageView(
                                withLeadingGaps(outage, key.group(), gaps),
                                completed == null ? null : outageEnd(completed, gaps),
                                dnsDelayMillis(phases)),
                first.timestampMillis(),
                completed == null ? null : Math.max(0, completed.timestampMillis() - first.timestampMillis()),
                phases,
                timeline(phases),
                dnsState(masterInfo, group, isCurrentEpoch, find(events, SwitchStep.DNS_PUBLISHED) != null),
                evidence,
                // A pre-switch hook finishes before the first step.
                events.stream()
                        .sorted(Comparator.comparingLong(AuditEvent::index))
                        .map(SwitchHistory::eventView)
                        .toList());
    }

    /** The outage from when writes stopped, as in the report. That may be long before a master noticed. */
    private static WriteOutage withLeadingGaps(WriteOutage logged, String group, List<AuditEvent> gaps) {
        WriteOutage outage = logged;
        // Newest first, because two leaders may each have recorded a part.
        for (int i = gaps.size() - 1; i >= 0; i--) {
            WriteOutage gap = gaps.get(i).switchFacts().outage();
            if (gap != null && gaps.get(i).group().equals(group)) {
                outage = outage.precededBy(gap.startedAtMillis(), gap.switchedAtMillis());
            }
        }
        return outage;
    }

    /** When the primary of a completed switch could first acknowledge a commit, by the wall clock. */
    private static long outageEnd(AuditEvent completed, List<AuditEvent> gaps) {
        long endMillis = completed.timestampMillis();
        for (AuditEvent gap : gaps) {
            WriteOutage blocked = gap.switchFacts().outage();
            if (blocked != null
                    && gap.group().equals(completed.group())
                    && continuesSwitch(blocked.startedAtMillis(), completed.timestampMillis())) {
                endMillis = Math.max(endMillis, blocked.switchedAtMillis());
            }
        }
        return endMillis;
    }

    /** True if writes were blocked from this time on because of the switch that was completed at the other. */
    static boolean continuesSwitch(long blockedMillis, long completedMillis) {
        return Math.abs(blockedMillis - completedMillis) < CONTINUATION_MILLIS;
    }

    /**
     * An outage for the API.
     *
     * @param endedAtMillis when a primary could acknowledge commits again, by the wall clock; null if that is not known
     */
    static OutageView outageView(WriteOutage outage, @Nullable Long endedAtMillis, @Nullable Long dnsDelayMillis) {
        return new OutageView(
                outage.startedAtMillis(),
                endedAtMillis == null ? null : outage.totalMillis(endedAtMillis),
                outage.switchover() ? null : outage.detection().millis(),
                endedAtMillis == null ? null : outage.failoverMillis(endedAtMillis),
                endedAtMillis == null ? outage.detection().lowerBound() : outage.isLowerBound(endedAtMillis),
                dnsDelayMillis);
    }

    /** Both phases are measured from candidate selection. A leader that did not see the selection logs 0 for DNS. */
    private static @Nullable Long dnsDelayMillis(Map<String, Double> phases) {
        Double dnsMillis = phases.get("dns");
        Double promotedMillis = phases.get("promoted");
        return dnsMillis == null || dnsMillis == 0 || promotedMillis == null
                ? null
                : Math.max(0, Math.round(dnsMillis - promotedMillis));
    }

    /**
     * The phases are sequential, except that the DNS update runs in parallel with the promotion, from candidate
     * selection on.
     */
    private static List<SwitchView.Span> timeline(Map<String, Double> phases) {
        List<SwitchView.Span> spans = new ArrayList<>();
        double offsetMillis = 0;
        for (String name : PHASES) {
            Double millis = phases.get(name);
            if (millis != null) {
                spans.add(new SwitchView.Span(name, offsetMillis, offsetMillis + millis));
                offsetMillis += name.equals("promoted") ? 0 : millis;
            }
        }
        return spans;
    }

    private static String kind(@Nullable AuditEvent started, @Nullable AuditEvent adopted, boolean aborted) {
        if (adopted != null) {
            return "adoption";
        }
        if (started == null) {
            return "unknown";
        }
        // Only a switchover can be aborted.
        if (aborted || detail(started, "switchover").equals("true")) {
            return "switchover";
        }
        return detail(started, "trigger").equals("MANUAL") ? "manual" : "failover";
    }

    private static String outcome(boolean aborted, @Nullable AuditEvent completed, boolean isCurrentEpoch) {
        if (aborted) {
            return "aborted";
        }
        if (completed != null) {
            return "completed";
        }
        return isCurrentEpoch ? "in-progress" : "superseded";
    }

    private static String dnsState(
            MasterInfo masterInfo, @Nullable Group group, boolean isCurrentEpoch, boolean published) {
        if (published) {
            return "current";
        }
        boolean managed = group != null
                && !masterInfo.zone().name().isEmpty()
                && (group.dns().publishedEpoch() > 0
                        || masterInfo.zone().dnsStatus().apply(group.name()) != null);
        return managed && isCurrentEpoch ? "pending" : "none";
    }

    private static @Nullable AuditEvent find(List<AuditEvent> events, SwitchStep step) {
        return events.stream().filter(e -> SwitchStep.of(e) == step).findFirst().orElse(null);
    }

    private static String detail(@Nullable AuditEvent event, String name) {
        return event == null ? "" : event.details().getOrDefault(name, "");
    }

    private static EventView eventView(AuditEvent event) {
        return new EventView(
                event.index(),
                event.timestampMillis(),
                event.group(),
                event.epoch(),
                event.kind(),
                event.actor(),
                event.message(),
                event.details());
    }
}
