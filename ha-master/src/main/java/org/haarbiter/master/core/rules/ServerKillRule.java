package org.haarbiter.master.core.rules;

import java.util.SortedMap;
import org.haarbiter.common.model.report.ServerKill;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.MemberEntries.ServerKilled;

/**
 * Records the kills that agents report. It precedes the rules of a switch and of a pause, which may block indefinitely.
 * Stateless.
 */
final class ServerKillRule {
    private ServerKillRule() {}

    /** {@link Rule#SERVER_KILLED}. */
    static Verdict check(GroupSnapshot snapshot) {
        SortedMap<String, ServerKill> kills = snapshot.observations().unloggedKills();
        if (kills.isEmpty()) {
            return new Skip("every reported kill is logged");
        }
        String agent = kills.firstKey();
        ServerKill kill = kills.values().iterator().next();
        return new Fire(
                new ServerKilled(
                        snapshot.name(),
                        agent,
                        kill.atMillis(),
                        kill.reason(),
                        kill.detail(),
                        snapshot.timestampMillis()),
                "the server of " + agent + " was killed: " + kill.detail());
    }
}
