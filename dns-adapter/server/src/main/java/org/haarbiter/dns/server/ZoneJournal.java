package org.haarbiter.dns.server;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The recent changes of one zone, for incremental transfers to secondaries (RFC 1995). Thread-safe. */
final class ZoneJournal {

    private static final int MAX_STEPS = 1_000;
    private static final int MAX_NAMES = 20_000;

    /**
     * The change from one serial number to the next that was served.
     *
     * @param from the serial number before
     * @param to the serial number after
     * @param names the names that changed
     */
    record Step(long from, long to, List<NameChange> names) {}

    /** One name's record sets before and after a change; empty if it had none. */
    record NameChange(String name, List<RecordSet> before, List<RecordSet> after) {}

    private final Deque<Step> steps = new ArrayDeque<>();
    private int nameCount;

    /** Records a change of the zone. */
    synchronized void add(ZoneContents before, ZoneContents after) {
        if (!before.hasSameApex(after)) {
            steps.clear(); // rare; secondaries fall back to a full transfer
            nameCount = 0;
            return;
        }
        List<NameChange> changes = new ArrayList<>();
        for (String name : after.changedFrom(before)) {
            changes.add(new NameChange(name, before.sets(name), after.sets(name)));
        }
        steps.addLast(new Step(before.serial(), after.serial(), List.copyOf(changes)));
        nameCount += changes.size();
        while (!steps.isEmpty() && (steps.size() > MAX_STEPS || nameCount > MAX_NAMES)) {
            nameCount -= steps.removeFirst().names().size();
        }
    }

    /** The steps from {@code serial} to {@code targetSerial}; null if the journal no longer covers them. */
    synchronized @Nullable List<Step> between(long serial, long targetSerial) {
        List<Step> found = new ArrayList<>();
        for (Step step : steps) {
            if (step.from() == serial || !found.isEmpty()) {
                found.add(step);
                if (step.to() == targetSerial) {
                    return found;
                }
            }
        }
        return null;
    }
}
