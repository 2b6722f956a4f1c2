package org.haarbiter.master.core.hearing;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Sighting;

/**
 * The agents of a group that are heard but haven't reached their servers since their own start. Their reports say nothing about a
 * server, so the server's last report and its silence stay as they are. Operators are told why. Confined to the arbiter's thread.
 */
public final class Speechless {
    private record Word(Sighting sighting, long session, long arrivedNanos) {}

    /** The reports, by member. For a cluster with several agents this is the newest report of any of them. */
    private final TreeMap<String, Word> words = new TreeMap<>();

    public void heard(Heartbeat heartbeat, long arrivedNanos) {
        words.put(heartbeat.sighting().member(), new Word(heartbeat.sighting(), heartbeat.session(), arrivedNanos));
    }

    /** Records that this agent now reports on its server. */
    public void reached(Heartbeat heartbeat) {
        if (words.isEmpty()) {
            return;
        }
        words.computeIfPresent(
                heartbeat.sighting().member(), (member, word) -> word.session() == heartbeat.session() ? null : word);
    }

    /** Forgets the agents that weren't heard since this moment: they have ended, or can't reach this master. */
    public void forgetBefore(long nanos) {
        if (!words.isEmpty()) {
            words.values().removeIf(word -> word.arrivedNanos() < nanos);
        }
    }

    public boolean isEmpty() {
        return words.isEmpty();
    }

    /** The newest report of each member, if it arrived since this moment. */
    public SortedMap<String, Sighting> since(long nanos) {
        TreeMap<String, Sighting> said = new TreeMap<>();
        words.forEach((member, word) -> {
            if (word.arrivedNanos() >= nanos) {
                said.put(member, word.sighting());
            }
        });
        return Collections.unmodifiableSortedMap(said);
    }
}
