package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.haarbiter.cli.command.groups.GroupFile;
import org.haarbiter.common.api.AdminCommand;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests managing groups through YAML files. */
@Tag("ci")
class GroupApplyTest {
    private static final String REASON = "--reason=as it was agreed";

    @TempDir
    private Path directory;

    private SingleNodeArbiter arbiter;

    @BeforeEach
    void start() throws IOException {
        arbiter = SingleNodeArbiter.withOrders();
        arbiter.addGroup("items", 2);
        arbiter.converge();
    }

    @AfterEach
    void stop() {
        arbiter.close();
    }

    private HactlResult hactl(String... arguments) {
        return HactlResult.run(directory, Map.of("HA_MASTERS", arbiter.address()), "", false, arguments);
    }

    private String file(String name, String content) throws IOException {
        return Files.writeString(directory.resolve(name), content).toString();
    }

    @Test
    void appliesExactlyTheFileSettings() throws IOException {
        String file = file("groups.yaml", """
                defaults: {priority: 3}
                groups:
                  orders:
                    durability: bounded
                    max-lag-millis: 5000
                    priority: 1
                    traffic-classes:
                      reports: {follow: replicas}
                      marketing: {pin: [db-3], fallback: any}
                  items:
                """);

        HactlResult dryRun = hactl("group", "apply", "-f", file, "--dry-run");

        assertThat(dryRun.code()).as(dryRun.err()).isZero();
        assertThat(dryRun.out()).isEqualTo("""
                Group items
                  ~ priority: 5 -> 3
                Group orders
                  ~ durability: lossless -> bounded
                  ~ max-lag-millis: 0 -> 5000
                  ~ priority: 5 -> 1
                  + class marketing: pinned to db-3, falls back to any
                  + class reports: follows replicas
                2 group(s): 2 would change, 0 unchanged; nothing was changed
                """);
        assertThat(hactl("group", "show", "orders").out()).contains("lossless");

        HactlResult applied = hactl("group", "apply", "--file", file, REASON);

        assertThat(applied.code()).as(applied.err()).isZero();
        assertThat(applied.out()).endsWith("2 group(s): 2 changed, 0 unchanged\n");
        JsonNode settings =
                hactl("group", "show", "orders", "-o", "json").json().path("settings");
        assertThat(settings.at("/policy/durability").asText()).isEqualTo("bounded");
        assertThat(settings.at("/policy/priority").asInt()).isEqualTo(1);
        assertThat(settings.at("/trafficClasses/0/pins/0").asText()).isEqualTo("db-3");
        assertThat(hactl("log", "orders").out()).contains("as it was agreed");
        assertThat(hactl("group", "apply", "-f", file, REASON).out()).isEqualTo("2 group(s): 0 changed, 2 unchanged\n");
    }

    @Test
    void fileReplacesPromotionPriorities() throws IOException {
        assertThat(hactl("group", "set", "orders", "--promotion-priority", "db-2=10000", REASON)
                        .err())
                .contains("10000 (must be 0 to 9999)");
        assertThat(hactl("group", "set", "orders", "--site-policy", "near", REASON)
                        .err())
                .contains("any, prefer-same, same-only");
        hactl("group", "set", "orders", "--promotion-priority", "db-2=10", "--catch-up-timeout-millis", "0", REASON);
        String file = file(
                "sites.yaml",
                "groups: {orders: {site-policy: prefer-same, catch-up-timeout-millis: 0, members: {db-3: {promotion-priority: 0}}}}");
        assertThat(hactl("group", "apply", "-f", file, REASON).out())
                .contains("site-policy: any -> prefer-same", "of db-2: 10 -> 100", "of db-3: 100 -> 0");
        assertThat(hactl("topology", "orders").out())
                .contains("site-policy prefer-same", "catch-up timeout 0 ms", "never): db-3=0");
    }

    @Test
    void readsSampleFile() {
        assertThat(GroupFile.read(List.of(Path.of("..", "conf", "master", "groups.yaml")))
                        .valid())
                .hasSize(3);
    }

    @Test
    void omittedSettingsReturnToTheirDefaults() throws IOException {
        JsonNode defaults =
                hactl("group", "show", "orders", "-o", "json").json().path("settings");
        String everything = file("everything.yaml", """
                groups:
                  orders:
                    durability: bounded
                    max-lag-millis: 5000
                    max-lag-transactions: 7
                    on-no-sync-replica: degrade
                    priority: 1
                    drills: kill
                    site-policy: prefer-same
                    catch-up-timeout-millis: 1
                    rebuild: automatic
                    survive: host
                    members: {db-2: {promotion-priority: 10}}
                    traffic-classes: {old: {follow: replicas}}
                  items: {priority: 2}
                """);
        assertThat(hactl("group", "apply", "-f", everything, REASON).code()).isZero();
        String nothing = file("nothing.yaml", "groups: {orders: {}}");

        HactlResult result = hactl("group", "apply", "-f", nothing, REASON);

        assertThat(result.out()).contains("~ priority: 1 -> 5", "of db-2: 10 -> 100", "- class old: follows replicas");
        assertThat(hactl("group", "show", "orders", "-o", "json").json().path("settings"))
                .isEqualTo(defaults);
        assertThat(priority("items")).as("a group that the file omits").isEqualTo(2);
        assertThat(hactl("group", "apply", "-f", nothing, REASON).out()).contains("0 changed");
    }

    private int priority(String group) throws IOException {
        return hactl("group", "show", group, "-o", "json")
                .json()
                .at("/settings/policy/priority")
                .asInt();
    }

    @Test
    void invalidGroupDoesNotBlockItsFile() throws IOException {
        String file = file("groups.yaml", "groups: {items: {priority: 2, drils: kill}, orders: {priority: 1}}");

        HactlResult result = hactl("group", "apply", "-f", file, REASON);

        assertThat(result.code()).isEqualTo(1);
        assertThat(result.out())
                .contains("Group items\n  ! rejected: " + file + ":1: groups.items.drils: unknown")
                .endsWith("2 group(s): 1 changed, 0 unchanged, 1 rejected\n");
        assertThat(priority("orders")).isEqualTo(1);
        assertThat(priority("items")).isEqualTo(5);
        assertThat(hactl("group", "apply", "-f", file, "--dry-run").code()).isEqualTo(1);
    }

    @Test
    void errorOutsideTheGroupsBlocksOnlyItsFile() throws IOException {
        hactl("group", "set", "items", "--priority", "2", REASON);
        String misspelled = file("a.yaml", "default: {priority: 2}\ngroups: {items: {}}");
        String broken = file("b.yaml", "groups: {");
        String valid = file("c.yaml", "groups: {orders: {priority: 1}}");

        HactlResult result = hactl("group", "apply", "-f", misspelled, "-f", valid, REASON);

        assertThat(result.code()).isEqualTo(1);
        assertThat(result.out()).contains("default: unknown (did you mean defaults?)", "groups.items: skipped");
        assertThat(priority("items")).isEqualTo(2);
        assertThat(priority("orders")).isEqualTo(1);
        HactlResult unreadable = hactl("group", "apply", "-f", broken, "-f", valid, REASON, "-o", "json");
        assertThat(unreadable.code()).isEqualTo(1);
        assertThat(unreadable.json().at("/errors/0").asText()).contains("must be valid YAML");
    }

    @Test
    void misplacedKeyBlocksItsFile() throws IOException {
        for (String entry : List.of(
                "traffic-classes: {reports: {follow: replicas}}",
                "durability: available",
                "members: {db-2: {promotion-priority: 0}}",
                "defaults: {priority: 2}")) {
            GroupFile.Contents contents =
                    GroupFile.read(List.of(Path.of(file("a.yaml", "groups: {orders: {}, " + entry + "}"))));

            assertThat(contents.valid()).as(entry).isEmpty();
            assertThat(contents.fileErrors()).singleElement().asString().contains("check its indentation");
        }
        assertThat(GroupFile.read(List.of(Path.of(file("a.yaml", "groups: {members: {priority: 1}}"))))
                        .valid())
                .containsOnlyKeys("members");
        assertThat(GroupFile.read(List.of(Path.of(file("a.yaml", "groups: {orders: {zzzzzz: 1}}"))))
                        .allErrors())
                .singleElement()
                .satisfies(error -> assertThat(
                                error.replaceAll(".*valid keys: |\\)", "").split(", ", -1))
                        .containsExactlyInAnyOrderElementsOf(GroupFile.GROUP_KEYS));
    }

    @Test
    void printsChangesMadeBeforeAnInterruption() throws IOException {
        String file = file(
                "groups.yaml",
                "groups: {items: {priority: 2}, orders: {priority: 1, traffic-classes: {a: {follow: replicas}}}}");
        arbiter.failingCommands = command -> command instanceof AdminCommand.SetTrafficClass;

        HactlResult result = hactl("group", "apply", "-f", file, REASON, "-o", "json");

        assertThat(result.code()).isNotZero();
        assertThat(result.json().at("/groups/0/changes/0/to").asText()).isEqualTo("2");
        assertThat(result.json().at("/groups/1/changes/0/to").asText()).isEqualTo("1");
        assertThat(result.json().at("/groups/1/rejected").asText()).contains("may have been applied");
        assertThat(result.json().at("/errors/0").asText()).startsWith("stopped at group orders");
        assertThat(priority("orders")).isEqualTo(1);
        assertThat(hactl("group", "apply", "-f", file, REASON).out()).contains("+ class a", "may have been applied");
    }

    @Test
    void reportsAllErrorsIfNoGroupIsValid() throws IOException {
        Path files = Files.createDirectory(directory.resolve("groups"));
        Files.writeString(files.resolve("a.yaml"), """
                groups:
                  orders: {durability: safe, prioriti: 1}
                  items:
                    priority: 10
                    traffic-classes:
                      m: {follow: replicas, pin: [db-1]}
                      n: {follow: primary, fallback: any}
                """);
        Files.writeString(files.resolve("b.yaml"), """
                groups:
                  users: {priority: 0}
                  accounts_: {durability: bounded, max-lag-millis: 0, max-lag-transactions: 0}
                """);

        HactlResult result = hactl("group", "apply", "-f", files.toString(), REASON);

        assertThat(result.code()).isEqualTo(2);
        assertThat(result.err())
                .contains("a.yaml:2: groups.orders.durability: safe (must be one of lossless, bounded, available)")
                .contains("a.yaml:2: groups.orders.prioriti: unknown (did you mean priority?)")
                .contains("a.yaml:4: groups.items.priority: 10 (must be 1 to 9)")
                .contains("a.yaml:6: groups.items.traffic-classes.m.follow: replicas (must not be combined with pin)")
                .contains("a.yaml:7: groups.items.traffic-classes.n.fallback: any (only valid with pin")
                .contains("b.yaml:3: groups.accounts_: 'accounts_' (must not contain '_'")
                .contains("b.yaml:3: groups.accounts_.durability: bounded (needs max-lag-millis");
        assertThat(hactl("log").out()).doesNotContain("policy-changed");
    }

    @Test
    void unknownOrDuplicateGroupDoesNotBlockTheOthers() throws IOException {
        String file = file("groups.yaml", "groups: {accounts: {priority: 2}, orders: {priority: 1}}");
        String duplicate = file("again.yaml", "groups: {orders: {priority: 2}}");

        HactlResult result = hactl("group", "apply", "-f", file, REASON);

        assertThat(result.code()).isEqualTo(1);
        assertThat(result.out()).contains("Group accounts\n  ! rejected: ", "1 changed, 0 unchanged, 1 rejected");
        assertThat(hactl("group", "apply", "-f", file, "-f", duplicate, REASON).out())
                .contains("groups.orders: also defined in " + file + " (must be defined only once)");
        assertThat(priority("orders")).isEqualTo(1);
        assertThat(hactl("group", "apply", "-f", file).err()).contains("--reason: missing");
        assertThat(hactl("group", "apply", "-f", directory.resolve("none.yaml").toString(), REASON)
                        .err())
                .contains("none.yaml: not found");
        Path empty = Files.createDirectory(directory.resolve("empty"));
        assertThat(hactl("group", "apply", "-f", empty.toString(), REASON).err())
                .contains("no file in it ends with .yaml");
    }

    @Test
    void reportsRejectionAndAppliesOtherGroups() throws IOException {
        String file = file("groups.yaml", """
                groups:
                  items: {durability: bounded, max-lag-millis: 100}
                  orders: {priority: 1}
                """);

        HactlResult result = hactl("group", "apply", "-f", file, REASON);

        assertThat(result.code()).isEqualTo(1);
        assertThat(result.out())
                .contains("  ! rejected: max-lag-millis must be at least")
                .contains(", got 100;")
                .contains("2 group(s): 1 changed, 0 unchanged, 1 rejected");
        assertThat(hactl("group", "apply", "-f", file, "--dry-run", "-o", "json")
                        .json()
                        .at("/groups/1/changes"))
                .isEmpty();
    }
}
