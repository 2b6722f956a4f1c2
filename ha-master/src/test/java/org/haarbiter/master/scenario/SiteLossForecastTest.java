package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.scenario.ScenarioLine;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.forecast.MasterPlacement;
import org.haarbiter.master.core.rules.forecast.SiteLossForecast;
import org.haarbiter.master.core.rules.forecast.SiteLossForecast.Acks;
import org.haarbiter.master.core.rules.forecast.SiteLossForecast.Outcome;
import org.haarbiter.master.core.rules.forecast.SiteLossPredictor;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.Survival;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Compares the forecast for the loss of a site with what the rules then do. A layout has a letter for each member's
 * site, the primary's first. A capital letter is a backup replica, which is not electable.
 */
@Tag("ci")
class SiteLossForecastTest {
    private static final List<String> LAYOUTS = List.of(
            "aaa", "ab", "abb", "abbb", "aab", "aabb", "aabbb", "abc", "aabc", "abbc", "abbbc", "aaB", "aAb", "abB");

    private static final MasterPlacement THREE_SITES = masters("a", "b", "c");
    private static final int STEP_MILLIS = 250;

    /** The heartbeats that carry a decision to the agents, and their results back. */
    private static final int SLACK_MILLIS = 8 * STEP_MILLIS;

    @ParameterizedTest
    @CsvSource({
        "mysql, LOSSLESS, AUTO, WAIT",
        "mysql, LOSSLESS, AUTO, BLOCK",
        "mysql, LOSSLESS, HOST, WAIT",
        "mysql, LOSSLESS, HOST, DEGRADE",
        "mariadb, LOSSLESS, AUTO, WAIT",
        "mariadb, LOSSLESS, HOST, WAIT",
        "mysql, AVAILABLE, AUTO, WAIT",
        "redis, BOUNDED, AUTO, WAIT",
        "redis, BOUNDED, AUTO, DEGRADE"
    })
    void rulesDoWhatWasPredicted(String engine, Durability durability, Survival survive, NoSyncReplicaPolicy onNone) {
        Policy policy = new Policy(durability, durability == Durability.BOUNDED ? 10_000 : 0, 0, onNone, 5)
                .withSurvive(survive);
        for (String layout : LAYOUTS) {
            for (String site : List.of("a", "b")) {
                new World(engine, layout, policy).assertLossAsPredicted(site);
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"aab, a, STOPS", "aab, b, CONTINUES", "abb, b, STOPS", "aabbb, b, STOPS", "aab, c, UNAFFECTED"})
    void pauseAllowsOnlyStandIns(String layout, String site, Outcome outcome) {
        World world = new World("mysql", layout, Policy.LOSSLESS);
        world.submit(new AdminCommand.Pause("shop", null, 0, "ann", "a test"));

        assertThat(world.assertLossAsPredicted(site).outcome()).isEqualTo(outcome);
    }

    @Test
    void withoutQuorumPrimaryNeedsAllItsPeers() {
        World world = new World("mysql", "abb", Policy.LOSSLESS);

        assertThat(world.forecast(masters("a", "a", "b"), "a").reason()).contains("quorum (1 of 3 left)");
        assertThat(world.forecast(masters("a", "b", "b"), "b").reason()).contains("fenced", "lease from db2, db3");
        SiteLossForecast onlyMasters = world.forecast(masters("a", "c", "c"), "c");
        assertThat(onlyMasters.outcome()).isEqualTo(Outcome.CONTINUES);
        assertThat(onlyMasters.reason()).contains("cannot fail over");
    }

    @Test
    void statesPossibleLossOfAsynchronousGroup() {
        World world =
                new World("redis", "ab", new Policy(Durability.BOUNDED, 10_000, 0, NoSyncReplicaPolicy.DEGRADE, 5));
        world.set("db1", "received", "a1:164");
        world.step();

        assertThat(world.forecast(THREE_SITES, "a").loss()).isEqualTo("recent writes, up to 10.0 s (now 64 bytes)");
    }

    private static MasterPlacement masters(String first, String second, String third) {
        return new MasterPlacement(new TreeMap<>(Map.of("m1", first, "m2", second, "m3", third)), new TreeSet<>());
    }

    /**
     * A leader and one steady group whose agents follow their goals. A lost replica's connection stays open, as after a
     * power failure.
     */
    private static final class World {
        private static final ScenarioLine LINE = new ScenarioLine("SiteLossForecastTest", 1, List.of("heartbeat"));

        private final Arbiter arbiter = new Arbiter(
                new RuleSettings(
                        1_500,
                        3_000,
                        10,
                        300,
                        new RuleSettings.Waits(5_000, 1_000, 10_000, 250),
                        DefaultPolicies.of(Policy.LOSSLESS),
                        QuorumLossPolicy.PEER_LEASE,
                        MassFailureSettings.defaults(1_500),
                        FailoverCooldown.NONE,
                        10_000,
                        HookTimeouts.NONE),
                QuorumTopology.SINGLE,
                0);
        private final TreeMap<String, ScenarioAgent> agents = new TreeMap<>();
        private final TreeMap<String, Goal> goals = new TreeMap<>();
        private final String layout;
        private ClusterState state = ClusterState.empty();
        private String lostSite = "";
        private long index;
        private long nowMillis;
        private long blockedMillis;

        World(String engine, String layout, Policy policy) {
            this.layout = layout;
            TreeMap<String, Member> members = new TreeMap<>();
            for (int i = 0; i < layout.length(); i++) {
                String name = "db" + (i + 1);
                char letter = layout.charAt(i);
                agents.put(name, new ScenarioAgent("shop", name, String.valueOf(Character.toLowerCase(letter))));
                set(name, "engine", engine);
                set(
                        name,
                        "received",
                        engine.equals("redis") ? "a1:100" : engine.equals("mariadb") ? "0-1-100" : "a:1-100");
                set(name, "electable", Character.isLowerCase(letter) ? "yes" : "no");
                set(name, "peer-listener", "yes");
                members.put(name, Member.of(agent(name).heartbeat().report(), MembershipStatus.IN_SYNC));
            }
            MemberReport primary = agent("db1").heartbeat().report();
            apply(new MemberEntries.GroupAdopted(
                    "shop",
                    engine,
                    primary.protocol(),
                    policy,
                    new MemberEntries.GroupAdopted.InitialPrimary("db1", primary.instance(), 0, "", 0),
                    false,
                    members,
                    0,
                    0,
                    0,
                    "",
                    "test",
                    "test",
                    0));
            arbiter.onLeaderStarted(1, nanos());
            while (nowMillis < 8_000) {
                step();
            }
            assertThat(group().requiredAcks()).as(layout).isEqualTo(group().desiredAcks());
        }

        SiteLossForecast forecast(MasterPlacement masters, String site) {
            return SiteLossPredictor.predict(arbiter.snapshot("shop", nanos(), nowMillis), masters, site);
        }

        SiteLossForecast assertLossAsPredicted(String site) {
            SiteLossForecast forecast = forecast(THREE_SITES, site);
            String description = layout + " without " + site + ": " + forecast;
            long lostMillis = nowMillis;
            lostSite = site;
            while (!step() && nowMillis - lostMillis < 40_000) {
                assertThat(nowMillis - lostMillis)
                        .as(description)
                        .isLessThan(
                                forecast.survives()
                                        ? Objects.requireNonNull(forecast.waitMillis()) + SLACK_MILLIS
                                        : Long.MAX_VALUE);
            }
            assertThat(step()).as(description).isEqualTo(forecast.survives());
            if (forecast.survives()) {
                assertThat(group().primary())
                        .as(description)
                        .isIn(forecast.outcome() == Outcome.FAILS_OVER ? forecast.candidates() : List.of("db1"));
                assertThat(acks()).as(description).isEqualTo(forecast.acks());
                assertThat(forecast.outcome() == Outcome.UNAFFECTED)
                        .as(description)
                        .isEqualTo(group().members().values().stream()
                                .noneMatch(member -> member.site().equals(site)));
            }
            return forecast;
        }

        private Acks acks() {
            if (!group().commitsWait()) {
                return Acks.NONE;
            }
            return attached().stream().filter(this::isAlive).allMatch(group()::isRemote) ? Acks.REMOTE : Acks.LOCAL;
        }

        /** The replicas that the primary counts. */
        private List<Member> attached() {
            List<Member> attached = new ArrayList<>();
            goals.forEach((name, goal) -> {
                if (goal.target() instanceof RoleGoal.Replica replica
                        && group().primaryMember().address().equals(goal.source())
                        && (group().protocol().gtidBased() ? replica.sendsAcks() : isAlive(group().member(name)))) {
                    attached.add(group().member(name));
                }
            });
            return attached;
        }

        private boolean isAlive(Member member) {
            return !member.site().equals(lostSite);
        }

        /** Runs one heartbeat interval, and returns whether a write would succeed. */
        boolean step() {
            nowMillis += STEP_MILLIS;
            boolean writes = false;
            for (Member member :
                    group().members().values().stream().filter(this::isAlive).toList()) {
                String name = member.name();
                Goal goal = arbiter.goal("shop", name);
                if (goal != null) {
                    goals.put(name, goal);
                    agent(name).applyGoal(goal);
                    agent(name).onResponse(goal);
                    set(name, "persisted-epoch", Long.toString(goal.epoch()));
                    if (goal.role() == TargetRole.PRIMARY) {
                        arbiter.recordLeaseGrant("shop", name, goal, nanos());
                        writes = attached().stream().filter(this::isAlive).count() >= goal.requiredAcks();
                        blockedMillis = writes ? 0 : blockedMillis + STEP_MILLIS;
                        set(name, "sync-replicas", Integer.toString(attached().size()));
                        set(
                                name,
                                "commit-wait",
                                Long.toString(group().protocol().gtidBased() ? blockedMillis : 0));
                    } else if (!isAlive(group().primaryMember())) {
                        set(name, "receiving", "no");
                    }
                }
                arbiter.recordHeartbeat(agent(name).heartbeat(), nanos());
            }
            arbiter.decide(nanos(), nowMillis).forEach(this::apply);
            return writes;
        }

        void submit(AdminCommand command) {
            apply(Objects.requireNonNull(
                    arbiter.submitCommand(command, nanos(), nowMillis).entry()));
        }

        private void apply(LogEntry entry) {
            state = entry.applyTo(state, ++index);
            arbiter.onApplied(state, nanos());
            arbiter.onProposalEnded(entry.group());
        }

        void set(String member, String setting, String value) {
            agent(member).set(LINE, setting, value);
        }

        private ScenarioAgent agent(String member) {
            return Objects.requireNonNull(agents.get(member));
        }

        private Group group() {
            return Objects.requireNonNull(state.group("shop"));
        }

        private long nanos() {
            return nowMillis * 1_000_000;
        }
    }
}
