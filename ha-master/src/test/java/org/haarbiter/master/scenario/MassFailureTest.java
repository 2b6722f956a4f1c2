package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.hearing.Testimony;
import org.haarbiter.master.core.hearing.Testimony.MemberName;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.PromiseEntries;
import org.haarbiter.master.core.state.SwitchStep;
import org.haarbiter.master.core.state.WriteOutage;
import org.junit.jupiter.api.Test;

/** What a leader does when many groups lose their primaries at once. */
class MassFailureTest extends TenGroups {
    private void says(String master, Set<MemberName> heard, int hearing) {
        long asked = nanos();
        TreeSet<MemberName> unheard = new TreeSet<>();
        peers.keySet().stream().filter(audible.negate()).forEach(unheard::add);
        arbiter.listening().testified(master, new Testimony(unheard, new TreeSet<>(heard), hearing), asked, nanos());
    }

    private String why(int group) {
        return arbiter.why("g" + group, nanos(), nowMillis).stream()
                .filter(e -> e.rule() == Rule.PRIMARY_SILENT)
                .map(Explanation::sentence)
                .collect(Collectors.joining());
    }

    private void silenceTheNorth() {
        audible = name -> !Objects.requireNonNull(state.group(name.group()))
                .member(name.member())
                .site()
                .equals("north");
    }

    @Test
    void manySilencesAreBelievedOnceAMasterOfAnotherSiteConfirmsThem() {
        silenceTheNorth();
        assertThat(pass(SILENCE + 500)).isEmpty();
        assertThat((arbiter.listening().sentence() != null)).isTrue();
        assertThat(why(0)).contains("6 of 10 primaries fell silent at once", "none of m3 has confirmed yet");
        says("m2", Set.of(), 16);
        assertThat(pass(STEP)).as("m2 stands beside the leader").isEmpty();
        says("m3", Set.of(primary(1)), 17);
        assertThat(why(1)).contains("m3 still hears a");
        assertThat(pass(STEP)).hasSize(STORMS.atOncePerSite()).doesNotContain("g1");
    }

    @Test
    void waitForASlotCountsAsDetection() {
        long lostAtMillis = nowMillis;
        silenceTheNorth();
        peers.values().forEach(Peer::loseSource);
        pass(SILENCE + 500);
        says("m3", Set.of(), 12);
        pass(3_000);

        List<WriteOutage> outages = state.recent().stream()
                .filter(event -> SwitchStep.of(event) == SwitchStep.SWITCH_COMPLETED)
                .map(WriteOutage::of)
                .filter(Objects::nonNull)
                .toList();
        assertThat(outages).hasSize(NORTHERN).allSatisfy(outage -> {
            assertThat(outage.startedAtMillis()).isEqualTo(lostAtMillis);
            assertThat(outage.detection().lowerBound()).isFalse();
        });
        assertThat(outages.get(NORTHERN - 1).detection().millis())
                .isGreaterThan(outages.get(0).detection().millis());
    }

    @Test
    void aDoubtThatNobodyResolvesEndsButNotWithoutAnyAnswer() {
        silenceTheNorth();
        assertThat(pass(SILENCE + STORMS.doubtMillis() + 500))
                .as("no master has answered at all")
                .isEmpty();
        says("m3", Set.of(primary(0), primary(1)), 18);
        assertThat(pass(STEP)).as("the doubt has lasted long enough").isNotEmpty();
    }

    @Test
    void whatWasSaidLongAgoConfirmsNothing() {
        silenceTheNorth();
        pass(SILENCE + 500);
        says("m3", Set.of(), 12);
        audible = name -> true;
        pass(SILENCE + 500);
        silenceTheNorth();
        assertThat(pass(SILENCE + 500)).isEmpty();
    }

    @Test
    void oneGroupLookedAtAloneIsNoExceptionWhereManyFallSilentInOneMoment() {
        silenceTheNorth();
        while (nowMillis < 3_000 + SILENCE) {
            nowMillis += STEP;
            hear();
            if (nowMillis < 3_000 + SILENCE) {
                look();
            }
        }
        assertThat(arbiter.decide("g0", nanos(), nowMillis)).isNull();
        assertThat(why(0)).contains("6 of 10 primaries fell silent at once");
    }

    @Test
    void aFewSilencesNeedNoWitness() {
        audible = name -> !name.equals(primary(0)) && !name.equals(primary(9));
        assertThat(pass(2 * SILENCE)).containsExactlyInAnyOrder("g0", "g9");
    }

    @Test
    void whoHasJustBegunToListenCantTell() {
        Arbiter young = new Arbiter(limits, MASTERS, nanos());
        young.applied(state, nanos());
        TreeSet<MemberName> asked = new TreeSet<>(Set.of(primary(0), primary(1)));
        assertThat(young.listening().testify(asked, nanos()).asked()).isEmpty();
        young.heard(peer(primary(1)).heartbeat(), nanos());
        assertThat(young.listening().testify(asked, nanos()).asked()).containsExactly(primary(1));
        Testimony later = young.listening().testify(asked, nanos() + 2_000_000_000L);
        assertThat(later.asked()).isEqualTo(asked);
        assertThat(later.heard()).isEmpty();
    }

    @Test
    void aMasterThatHearsMoreIsToLead() {
        audible = name -> !name.equals(primary(9)) && !name.group().equals("g8");
        pass(3 * SILENCE);
        assertThat(arbiter.listening().betterLeader(nanos()))
                .as("nobody said anything")
                .isNull();
        says("m2", Set.of(primary(9)), 26);
        assertThat(arbiter.listening().betterLeader(nanos()))
                .as("it misses one that the leader hears")
                .isNull();
        says("m2", Set.of(primary(9)), 27);
        says("m3", Set.of(primary(9), primary(8)), 28);
        assertThat(arbiter.listening().betterLeader(nanos())).isEqualTo("m3");
        assertThat(arbiter.listening().betterLeader(nanos()))
                .as("not again at once")
                .isNull();
        pass(5 * SILENCE);
        says("m3", Set.of(primary(9), primary(8)), 28);
        assertThat(arbiter.listening().betterLeader(nanos()))
                .as("after twice as long, or one member could move the lead for ever")
                .isNull();
        pass(4 * SILENCE);
        says("m3", Set.of(primary(9), primary(8)), 28);
        assertThat(arbiter.listening().betterLeader(nanos())).isEqualTo("m3");
    }

    /** Simulator seed 52375: the turns of these switches were taken for old ones later, and others began beside them. */
    @Test
    void aSwitchThatALeaderProposedAndNeverCommittedTakesNoTurn() {
        peers.forEach((name, peer) -> {
            if (name.member().equals("a")) {
                peer.died();
            }
        });
        nowMillis += STEP;
        hear();
        assertThat(arbiter.decide(nanos(), nowMillis)).hasSize(STORMS.atOnce());
        arbiter.leaderStopped();
        nowMillis += 20 * SILENCE;
        arbiter.leaderStarted(2, nanos());
        hear();
        assertThat(arbiter.decide(nanos(), nowMillis)).hasSize(STORMS.atOnce());
    }

    @Test
    void groupsSwitchInTurnTheMostImportantFirst() {
        apply(new PromiseEntries.PolicyChanged(
                "g5", 1, new Policy(Durability.LOSSLESS, 0, 0, OnNoAcknowledger.WAIT, 1), "ann", "orders", 0));
        apply(new PromiseEntries.PolicyChanged(
                "g0", 1, new Policy(Durability.LOSSLESS, 0, 0, OnNoAcknowledger.WAIT, 9), "ann", "archive", 0));
        peers.forEach((name, peer) -> {
            if (name.member().equals("a")) {
                peer.died();
            }
        });
        nowMillis += STEP;
        hear();
        List<String> first = look().stream().map(Entry::group).toList();
        assertThat(first).as("three at once, two of a site").containsExactly("g5", "g1", "g6");
        assertThat(arbiter.decide("g7", nanos(), nowMillis))
                .as("others wait before it")
                .isNull();
        assertThat(arbiter.waitingForATurn()).isEqualTo(GROUPS - 3);
        List<String> all = new ArrayList<>(first);
        all.addAll(pass(5_000));
        assertThat(all).hasSize(GROUPS).doesNotHaveDuplicates().endsWith("g0");
        assertThat(state.groups().values())
                .allMatch(group -> group.epoch() == 2 && !group.primary().equals("a"));
        assertThat(arbiter.waitingForATurn()).isZero();
    }

    @Test
    void aSwitchThatGetsNowhereGivesItsTurnUp() {
        peers.forEach((name, peer) -> {
            if (name.member().equals("a")) {
                peer.died();
            }
        });
        nowMillis += STEP;
        hear();
        Set<String> stuck = look().stream().map(Entry::group).collect(Collectors.toSet());
        audible = name -> !stuck.contains(name.group());
        assertThat(pass(9_000)).isEmpty();
        assertThat(pass(5_000)).hasSize(GROUPS - stuck.size());
    }
}
