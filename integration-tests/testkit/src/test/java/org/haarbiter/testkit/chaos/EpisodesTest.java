package org.haarbiter.testkit.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.common.api.WhyView.Guarantee;
import org.haarbiter.testkit.chaos.EpisodeGenerator.Episode;
import org.haarbiter.testkit.chaos.EpisodeRoles.Site;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EpisodesTest {
    @Test
    void seedDeterminesEpisodes() {
        assertThat(draw(1)).isEqualTo(draw(1)).isNotEqualTo(draw(2));
    }

    @Test
    void episodesCoverEveryFaultAndLayoutAndCanBeRepeatedFromTheirText() {
        List<ScheduledFault> faults =
                draw(1).stream().flatMap(episode -> episode.faults().stream()).toList();
        assertThat(faults).extracting(ScheduledFault::kind).contains(ScheduledFault.Kind.values());
        assertThat(faults).extracting(ScheduledFault::target).contains(ScheduledFault.Target.values());
        assertThat(faults)
                .anyMatch(ScheduledFault::isPermanent)
                .anyMatch(fault -> fault.durationMillis() == ScheduledFault.HOLD)
                .allMatch(fault -> ScheduledFault.parse(fault.toString()).equals(fault));
        assertThat(draw(1).stream().map(Episode::sites).distinct()).hasSize(2 + 3 + 4 + 3);
    }

    /** Half an hour has about 50 episodes. */
    @Test
    void fiftyEpisodesRestartADozenAgents() {
        assertThat(draw(1).stream().flatMap(episode -> episode.faults().stream()))
                .filteredOn(fault -> fault.kind() == ScheduledFault.Kind.RESTART_AGENT)
                .hasSizeGreaterThan(12 * 1_000 / 50)
                .allMatch(fault -> fault.durationMillis() <= 10_000);
    }

    @ParameterizedTest
    @CsvSource({
        "kill:primary, KIND:TARGET",
        "kill:site@0+1, got site",
        "restart:leader@0+2, must be 0",
        "pause:primary@0+never, got pause",
        "pause:primary@0+hold, got pause"
    })
    void invalidFaultIsRejected(String text, String message) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> ScheduledFault.parse(text))
                .withMessageContaining(message);
    }

    @ParameterizedTest
    @CsvSource({
        "kill:primary@0+never pause:leader@0+2, true",
        "power-off:other-site@0+never, true",
        "power-off:site@0+never, false",
        "kill:primary@0+never restart:replica1@0+0, false",
        "kill:primary@0+never drop-outbound:replica1@0+1, true",
        "kill:replica1@0+never isolate:primary@0+1, false",
        "kill:leader@0+never power-off:site@0+2, true",
        "kill:leader@0+never kill:follower@0+never, true",
        "kill:leader@0+never kill:follower@0+never kill:primary@0+2, false"
    })
    void promiseComesFromTheRowThatCoversTheFaults(String faults, boolean promised) {
        EpisodeRoles roles = new EpisodeRoles(
                List.of("a", "b", "c"),
                List.of("m1", "m2", "m3"),
                List.of(
                        new Site("north", List.of("a", "b", "m1")),
                        new Site("south", List.of("c", "m2")),
                        new Site("west", List.of("m3"))));
        List<Guarantee> guarantees = Stream.of(
                        "Primary fails", "Replica fails", "Primary and a replica fail", "Masters lose quorum")
                .map(failure -> new Guarantee(failure, !failure.contains(" and "), "", false, ""))
                .toList();
        assertThat(roles.promisesWrites(
                        guarantees,
                        Stream.of(faults.split(" ", -1))
                                .map(ScheduledFault::parse)
                                .toList()))
                .isEqualTo(promised);
    }

    private static List<Episode> draw(long seed) {
        return Stream.generate(new EpisodeGenerator(seed, List.of()))
                .limit(1_000)
                .toList();
    }
}
