package org.haarbiter.system.scripts;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Checkout;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Every layout survives the loss of each site under load, with the default settings and no operator. The chaos test
 * runs a layout's episodes on one cluster. It fails if a write is lost, two servers write, the outcome differs from the
 * prediction, or full protection does not return.
 */
abstract class SiteLossContract {
    private static final String PRIMARY_SITE_LOST = "power-off:site@0+hold";
    private static final String OTHER_SITE_LOST = "power-off:other-site@0+hold";
    private static final String THIRD_SITE_LOST = "power-off:third-site@0+hold";
    private static final String LINK_CUT = "cut-link:site@0+hold";

    /**
     * @param leader m1 is in the north, m2 in the south and m3 in the west
     * @param expected a regular expression for the episode's report
     */
    private record Episode(String faults, String leader, String expected) {}

    /** Clients keep arriving while commits wait. At this rate they take the default 151 connections within 2 s. */
    private static final int REQUESTS_PER_SECOND = 80;

    private final String engine;

    SiteLossContract(String engine) {
        this.engine = engine;
    }

    @BeforeEach
    void assumeRoot() {
        RootPrivileges.assumeNetworkNamespaces();
    }

    @Test
    void primaryAloneAndThreeRemoteReplicas() throws Exception {
        run(
                "north,south,south,south",
                new Episode(OTHER_SITE_LOST, "m2", "without south: continues, acks none"),
                new Episode(PRIMARY_SITE_LOST, "m1", "without north: fails-over .*, acks local"),
                new Episode(OTHER_SITE_LOST, "m1", "without north: continues, acks local"),
                new Episode(LINK_CUT, "m3", "without north: continues, acks local"),
                new Episode(PRIMARY_SITE_LOST, "m2", "without south: fails-over .*, acks none"),
                new Episode(LINK_CUT, "m3", "without north: fails-over .*, acks local"),
                replicaThenPrimaryLost("replica1"));
    }

    @Test
    void oneLocalAndOneRemoteReplica() throws Exception {
        run(
                "north,north,south",
                new Episode(OTHER_SITE_LOST, "m2", "without south: continues, acks local"),
                new Episode(LINK_CUT, "m3", "without south: continues, acks local"),
                new Episode(PRIMARY_SITE_LOST, "m1", "without north: fails-over .*, acks none"),
                new Episode(OTHER_SITE_LOST, "m1", "without north: continues, acks none"),
                new Episode(LINK_CUT, "m2", "without south: fails-over .*, acks local"),
                new Episode(PRIMARY_SITE_LOST, "m3", "without north: fails-over .*, acks none"),
                new Episode(PRIMARY_SITE_LOST, "m2", "without south: fails-over .*, acks local"));
    }

    @Test
    void twoMembersInEachSite() throws Exception {
        run(
                "north,north,south,south",
                new Episode(OTHER_SITE_LOST, "m3", "without south: continues, acks local"),
                new Episode(PRIMARY_SITE_LOST, "m3", "without north: fails-over .*, acks local"),
                new Episode(OTHER_SITE_LOST, "m1", "without north: continues, acks local"),
                new Episode(LINK_CUT, "m2", "without north: continues, acks local"),
                new Episode(PRIMARY_SITE_LOST, "m2", "without south: fails-over .*, acks local"),
                // The leader either fails over to its own side, or first hands over to m3, which reaches both.
                new Episode(LINK_CUT, "m2", "without (north: fails-over .*|south: continues), acks local"),
                replicaThenPrimaryLost("replica2"));
    }

    @Test
    void oneMemberInEachOfThreeSites() throws Exception {
        run(
                "north,south,west",
                new Episode(OTHER_SITE_LOST, "m2", "without south: continues, acks remote"),
                new Episode(THIRD_SITE_LOST, "m3", "without west: continues, acks remote"),
                new Episode(PRIMARY_SITE_LOST, "m1", "without north: fails-over .*, acks remote"));
    }

    /** Uses up the cluster. The replica should be one that acknowledges. */
    private static Episode replicaThenPrimaryLost(String replica) {
        return new Episode(
                "power-off:" + replica + "@0+never,power-off:primary@settled+never",
                "m3",
                "failover .*\\s+predicted: writes resume");
    }

    private void run(String sites, Episode... sequence) throws IOException, InterruptedException {
        List<Episode> episodes = List.of(sequence);
        String output = ScriptRunner.run(
                Checkout.root(),
                "chaos.sh --engine " + engine + " --requests " + REQUESTS_PER_SECOND + " --sites " + sites
                        + " --leader "
                        + episodes.stream().map(Episode::leader).collect(Collectors.joining(","))
                        + episodes.stream()
                                .map(episode -> " --episode " + episode.faults())
                                .collect(Collectors.joining()),
                0);
        String[] reports = output.split("(?m)^\\d{3} ok ", -1);
        assertThat(reports).hasSize(episodes.size() + 1);
        for (int i = 0; i < episodes.size(); i++) {
            assertThat(reports[i + 1]).containsPattern(episodes.get(i).expected());
        }
    }
}
