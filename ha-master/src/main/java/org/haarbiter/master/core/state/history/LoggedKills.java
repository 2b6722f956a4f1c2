package org.haarbiter.master.core.state.history;

import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Which kills of a group's servers the audit log has, so that each is logged once. Immutable.
 *
 * @param atMillis the {@linkplain org.haarbiter.common.model.report.ServerKill#atMillis time} of each agent's latest
 *     logged kill, by agent name
 */
public record LoggedKills(SortedMap<String, Long> atMillis) {
    /** No kill is logged. */
    public static final LoggedKills NONE = new LoggedKills(new TreeMap<>());

    /** An agent must not be able to grow the state without limit by inventing node names. */
    public static final int MAX_AGENTS = 256;

    public LoggedKills {
        atMillis = Collections.unmodifiableSortedMap(new TreeMap<>(atMillis));
    }

    /** True if the agent's kill at this time is logged. */
    public boolean includes(String agent, long millis) {
        return millis <= atMillis.getOrDefault(agent, 0L);
    }

    public LoggedKills with(String agent, long millis) {
        TreeMap<String, Long> changed = new TreeMap<>(atMillis);
        if (changed.size() >= MAX_AGENTS) {
            changed.remove(Collections.min(changed.entrySet(), Map.Entry.comparingByValue())
                    .getKey());
        }
        changed.put(agent, millis);
        return new LoggedKills(changed);
    }
}
