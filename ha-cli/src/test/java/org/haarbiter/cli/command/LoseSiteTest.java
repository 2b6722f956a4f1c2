package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests what {@code hactl} shows of the sync replicas and of the loss of a site. */
class LoseSiteTest {
    @TempDir
    private Path directory;

    private SingleNodeArbiter arbiter;

    /** The group orders has a member in the south, items has none. The west has only a master. */
    @BeforeEach
    void start() throws IOException {
        arbiter = new SingleNodeArbiter();
        arbiter.masterSites = List.of("north", "south", "west");
        arbiter.allMastersReachable = true;
        arbiter.addGroup("orders", 1);
        arbiter.addGroup("items", 2);
        arbiter.server("orders/db-3").site = "south";
        Eventually.await("db-2 has left the sync set", Duration.ofSeconds(30))
                .until(() -> hactl("group", "show", "orders").out().contains(" async "));
    }

    @AfterEach
    void stop() {
        arbiter.close();
    }

    private HactlResult hactl(String... arguments) {
        return HactlResult.run(directory, Map.of("HA_MASTERS", arbiter.address()), "", false, arguments);
    }

    @Test
    void listsGroupsThatStopFirst() {
        HactlResult result = hactl("plan", "--lose-site", "north");

        assertThat(result.out()).isEqualTo("""
                If site north were lost now
                  Groups:  stops 1, fails-over 1
                  Masters: 2 of 3 left (m2, m3), a quorum

                GROUP   OUTCOME     PRIMARY  TO    TO SITE  ACKS  MAX WAIT  DATA LOSS
                items   stops       db-1     -     -        -     -         all data, unless the site returns
                orders  fails-over  db-1     db-3  south    none  1.5 s     nothing

                items: All members are in site north.
                    Add a replica in another site.
                """);
        assertThat(result.code()).isEqualTo(ExitCode.REJECTED);
    }

    @Test
    void jsonHasEveryGroup() throws IOException {
        HactlResult result = hactl("plan", "--lose-site", "south", "-o", "json");

        JsonNode groups = result.json().get("groups");
        assertThat(groups.findValuesAsText("outcome")).containsExactly("continues", "unaffected");
        assertThat(groups.at("/0/acks").asText()).isEqualTo("local");
        assertThat(groups.at("/0/waitMillis").asLong()).isEqualTo(5_000);
        assertThat(result.code()).isZero();
    }

    @Test
    void siteWithOnlyMastersCountsForQuorum() {
        assertThat(hactl("plan", "--lose-site", "west").out())
                .contains("unaffected 2")
                .doesNotContain("GROUP");

        arbiter.allMastersReachable = false;
        assertThat(hactl("plan", "--lose-site", "north").out()).contains("stops 2", "1 of 3 left (m2), no quorum");
        assertThat(hactl("status").out()).contains("MASTER_UNREACHABLE").doesNotContain("SITE_LOSS_NOT_SURVIVED");
    }

    @Test
    void mastersInTwoSitesAreProblemOfGroupThatMustSurviveSite() {
        assertThat(hactl("status").out()).doesNotContain("PROBLEMS");

        arbiter.masterSites = List.of("north", "north", "");
        assertThat(hactl("status").out())
                .contains("SITE_LOSS_NOT_SURVIVED orders: Writes would stop if site north were lost. The masters lose")
                .doesNotContain("SITE_LOSS_NOT_SURVIVED items");
        assertThat(hactl("plan", "--lose-site", "south").out()).contains("are assumed to survive: m3");
        assertThat(hactl("why", "orders").out()).contains("Site north is lost: not survived (warning)");

        hactl("group", "set", "orders", "--survive", "host", "--reason", "a test");
        assertThat(hactl("status").out()).doesNotContain("PROBLEMS");
    }

    @Test
    void showsWhichReplicasAcknowledge() {
        assertThat(hactl("status").out())
                .containsPattern("items .* db-2,db-3\n")
                .containsPattern("orders .*  db-3\n");
        assertThat(hactl("group", "show", "orders").out())
                .containsPattern("db-2 .* async ")
                .containsPattern("db-3 .* sync ");
        assertThat(hactl("fence", "orders", "db-3", "--reason", "a test").out())
                .contains("new writes are only in site north");
    }

    @Test
    void rejectsUnknownSiteAndMixedArguments() {
        HactlResult unknown = hactl("plan", "--lose-site", "east");

        assertThat(unknown.code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(unknown.err()).contains("in site 'east' (known: north, south, west)");
        assertThat(hactl("plan").err()).contains("give a GROUP, or --lose-site SITE");
        assertThat(hactl("plan", "orders", "--lose-site", "north").code()).isEqualTo(ExitCode.USAGE);
    }
}
