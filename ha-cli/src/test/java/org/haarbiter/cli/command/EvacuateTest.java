package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.cli.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests evacuating a site, failing back, and pausing. */
class EvacuateTest {
    private static final String REASON = "--reason=work on the power";

    @TempDir
    private Path directory;

    private SingleNodeArbiter arbiter;

    /** The group orders has a member in the south, items has none. */
    @BeforeEach
    void start() throws IOException {
        arbiter = new SingleNodeArbiter();
        arbiter.addGroup("orders", 1);
        arbiter.addGroup("items", 2);
        arbiter.server("orders/db-3").site = "south";
        arbiter.converge();
    }

    @AfterEach
    void stop() {
        arbiter.close();
    }

    private HactlResult hactl(String... arguments) {
        return HactlResult.run(directory, Map.of("HA_MASTERS", arbiter.address()), "", false, arguments);
    }

    @Test
    void previewsEvacuatesAndFailsBackSite() throws IOException {
        HactlResult dryRun = hactl("evacuate", "north", "--dry-run");
        assertThat(dryRun.code()).as(dryRun.err()).isZero();
        assertThat(dryRun.out()).isEqualTo("""
                GROUP   PRIORITY  PRIMARY  TARGET  BLOCKED BY
                items   5         db-1     -       it has no member outside north
                orders  5         db-1     db-3    -
                """);
        assertThat(hactl("status").out()).doesNotContain("SITE_EVACUATED");

        HactlResult evacuated = hactl("evacuate", "north", "--yes", REASON);
        assertThat(evacuated.out()).contains("  1/2  orders: db-3 is writable");
        assertThat(evacuated.code()).isEqualTo(ExitCode.INCOMPLETE);
        assertThat(evacuated.err())
                .isEqualTo(
                        "hactl: 1 group(s) have not moved yet; the masters will move them as soon as possible: items (it has no"
                                + " member outside north)\n");
        assertThat(hactl("status").out())
                .containsPattern(
                        "SITE_EVACUATED north: .*alice@desk: work on the power. 1 group.* have left, 1 is still")
                .contains("hactl failback north --reason");
        assertThat(hactl("why", "items", "--rules").out())
                .containsPattern(
                        "EVACUATE +skipped +site north is evacuated \\(alice@desk: work on the power\\); but it has"
                                + " no member outside north");
        assertThat(hactl("switchover", "orders", "--to", "db-1", REASON).err()).contains("which is evacuated");

        HactlResult failback = hactl("failback", "north", "--yes", REASON);
        assertThat(failback.code()).as(failback.err()).isZero();
        assertThat(failback.out()).contains("1 group(s) will fail back", "  1/1  orders: db-1 is writable");
        assertThat(hactl("status").out()).doesNotContain("SITE_EVACUATED");
        assertThat(hactl("log").out()).contains("failback-started", "evacuation-started");
    }

    @Test
    void evacuationCanBeStoppedWithoutFailback() throws IOException {
        assertThat(hactl("evacuate", "north", "--yes", "--no-wait", REASON).code())
                .isZero();
        assertThat(hactl("evacuate", "north", "--stop", REASON).out()).contains("no further groups will be moved");
        assertThat(hactl("evacuate", "north", "--stop", REASON).err()).contains("already");
        JsonNode site = hactl("evacuate", "north", "--dry-run", "-o", "json").json();
        assertThat(site.at("/evacuation/stage").asText()).isEqualTo("stopped");
        assertThat(hactl("failback", "north", "--stay", REASON).out())
                .contains("every group keeps its current primary");
        assertThat(hactl("status").out()).containsPattern("orders +mysql +[a-z]+ +db-3");
        assertThat(hactl("failback", "north", "--yes", REASON).err()).contains("rejected: site north is not evacuated");
    }

    @Test
    void invalidRequestMovesNothing() {
        HactlResult unknown = hactl("evacuate", "east", "--dry-run");
        assertThat(unknown.code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(unknown.err())
                .contains("no master and no member of an adopted group is in site 'east' (known: north, south)");
        assertThat(hactl("evacuate", "north", "--yes").err()).contains("--reason: missing");
        assertThat(hactl("evacuate", "north", REASON).err()).contains("1 group(s) will leave site north.", "add --yes");
        assertThat(hactl("evacuate", "north", "--yes", "--parallel", "0", REASON)
                        .err())
                .contains("rejected: parallel: 0 (must be 1 to 100 groups)");
        assertThat(hactl("status").out()).doesNotContain("SITE_EVACUATED").containsPattern("orders +mysql +ok +db-1");
    }

    @Test
    void pausesAndResumesSite() {
        assertThat(hactl("pause", "--site", "north", "--for", "2h", REASON).out())
                .isEqualTo("the groups whose primary is in site north are paused for 2 h\n");
        assertThat(hactl("status").out())
                .containsPattern("FAILOVER_PAUSED north: .*alice@desk until [0-9T:Z-]+: work on the power")
                .containsPattern("FAILOVER_PAUSED items, orders: .*\\n.*hactl resume --site north --reason")
                .containsPattern("orders +mysql +paused");
        assertThat(hactl("resume", "--fleet", REASON).err()).contains("the fleet is not paused");
        assertThat(hactl("resume", "--site", "north", REASON).code()).isZero();
        assertThat(hactl("resume", "--site", "north", REASON).err()).contains("rejected: site north is not paused");
        assertThat(hactl("pause", "--site", "east", REASON).err()).contains("(known: north, south)");
    }
}
