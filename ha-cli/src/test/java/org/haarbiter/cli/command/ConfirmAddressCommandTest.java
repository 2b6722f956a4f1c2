package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.api.AddressChange;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConfirmAddressCommandTest {
    @TempDir
    private Path directory;

    private SingleNodeArbiter arbiter;

    /** The members db-N of orders are at 127.0.1.N, and those of users at 127.0.2.N. Both db-3 are in the south. */
    @BeforeEach
    void start() throws IOException {
        arbiter = new SingleNodeArbiter();
        arbiter.addGroup("orders", 1);
        arbiter.addGroup("users", 2);
        arbiter.server("orders/db-3").site = "south";
        arbiter.server("users/db-3").site = "south";
        arbiter.converge();
    }

    @AfterEach
    void stop() {
        arbiter.close();
    }

    private void move(String server, String host) {
        arbiter.server(server).address = new HostPort(host, 3306);
    }

    private HactlResult hactl(String input, String... arguments) {
        return HactlResult.run(directory, Map.of("HA_MASTERS", arbiter.address()), input, !input.isEmpty(), arguments);
    }

    private HactlResult confirm(String input, String... arguments) {
        return hactl(
                input,
                Stream.concat(
                                Stream.of("member", "confirm-address", "--no-color", "--reason=new network"),
                                Stream.of(arguments))
                        .toArray(String[]::new));
    }

    private List<String> hosts(String group) throws Exception {
        return arbiter.group(group, false).get().members().stream()
                .map(member -> HostPort.parse(member.address()).host())
                .toList();
    }

    @Test
    void showsAddressesAndRequiresConfirmation() throws Exception {
        move("orders/db-2", "10.0.0.2");
        move("orders/db-3", "10.0.0.3");

        assertThat(confirm("", "orders", "--dry-run").out())
                .containsPattern("orders +db-2 +north +127.0.1.2:3306 +10.0.0.2:3306");
        assertThat(confirm("", "orders").code()).isEqualTo(ExitCode.USAGE);
        assertThat(confirm("no\n", "orders").code()).isEqualTo(ExitCode.USAGE);
        assertThat(hosts("orders")).containsExactly("127.0.1.1", "127.0.1.2", "127.0.1.3");

        HactlResult result = confirm("yes\n", "orders", "db-2");

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(hosts("orders")).containsExactly("127.0.1.1", "10.0.0.2", "127.0.1.3");
        assertThat(hactl("", "log", "orders", "--member", "db-2").out())
                .contains("db-2 from 127.0.1.2:3306 to 10.0.0.2:3306: new network");
    }

    @Test
    void selectsBySiteOrAll() throws Exception {
        move("orders/db-1", "10.0.1.1");
        move("orders/db-3", "10.0.1.3");
        move("users/db-3", "10.0.2.3");

        JsonNode site = confirm("", "--site", "south", "--yes", "-o", "json").json();

        assertThat(site.get("confirmed")).map(JsonNode::asText).containsExactly("orders", "users");
        assertThat(hosts("orders")).containsExactly("127.0.1.1", "127.0.1.2", "10.0.1.3");
        assertThat(confirm("", "--all", "--yes").out()).contains("1 of 1 group(s)");
        assertThat(arbiter.group("orders", false).get().epoch()).isEqualTo(1);
        assertThat(arbiter.server("orders/db-2").source).isEqualTo(new HostPort("10.0.1.1", 3306));
        assertThat(confirm("", "--all", "--yes").out()).contains("No member reports a new address.");
    }

    @Test
    void membersSwapAddressesWithinAndBetweenGroups() throws Exception {
        move("orders/db-1", "127.0.1.2");
        move("orders/db-2", "127.0.1.1");
        move("orders/db-3", "127.0.2.3");
        move("users/db-3", "127.0.1.3");

        assertThat(confirm("", "orders", "db-1", "--yes").err())
                .contains("also be the address of db-2 of group 'orders'");
        assertThat(confirm("", "--all", "--yes").code()).isZero();
        assertThat(hosts("orders")).containsExactly("127.0.1.2", "127.0.1.1", "127.0.2.3");
        assertThat(hosts("users")).containsExactly("127.0.2.1", "127.0.2.2", "127.0.1.3");
    }

    @Test
    void collisionRejectsOnlyAffectedGroup() throws Exception {
        move("orders/db-2", "127.0.2.1");
        move("orders/db-3", "10.0.1.3");
        move("users/db-3", "10.0.2.3");

        HactlResult result = confirm("", "--all", "--yes");

        assertThat(result.code()).isEqualTo(ExitCode.REJECTED);
        assertThat(result.err()).contains("also be the address of db-1 of group 'users'");
        assertThat(hosts("orders")).containsExactly("127.0.1.1", "127.0.1.2", "127.0.1.3");
        assertThat(hosts("users")).contains("10.0.2.3");
    }

    @Test
    void badSelectionsChangeNothing() throws Exception {
        move("orders/db-2", "10.0.0.9");
        move("users/db-2", "10.0.0.9");

        assertThat(confirm("", "--all", "--yes").err())
                .contains("orders/db-2 and users/db-2 both report 10.0.0.9:3306");
        assertThat(confirm("", "orders", "db-2=10.0.0.8:3306", "--yes").err())
                .contains("reports 10.0.0.9:3306, not 10.0.0.8:3306");
        assertThat(confirm("", "orders", "db-3", "--yes").code()).isEqualTo(ExitCode.REJECTED);
        assertThat(confirm("", "orders", "db-3", "--yes").err()).contains("'hactl check orders' shows why");
        assertThat(confirm("", "orders", "db-2", "db-2", "--yes").code()).isEqualTo(ExitCode.USAGE);
        assertThat(confirm("", "orders", "--all", "--yes").code()).isEqualTo(ExitCode.USAGE);
        assertThat(confirm("", "--yes").code()).isEqualTo(ExitCode.USAGE);
        assertThat(confirm("", "nothing", "--yes").code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(confirm("", "--site", "moon", "--yes").code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(hosts("orders")).doesNotContain("10.0.0.9");
        assertThat(hosts("users")).doesNotContain("10.0.0.9");
    }

    @Test
    void mastersAcceptOnlyDisplayedAddresses() throws Exception {
        AddressChange change = new AddressChange("db-2", "", "127.0.1.2:3306", "10.0.0.2:3306");
        move("orders/db-2", "10.6.6.6");
        assertThat(send(change).message()).contains("reports 10.6.6.6:3306");

        move("orders/db-2", "10.0.0.2");
        assertThat(send(new AddressChange("db-2", "", "10.1.1.1:3306", change.to()))
                        .message())
                .contains("the recorded address of db-2 is 127.0.1.2:3306");
        assertThatThrownBy(() -> send(change, change)).hasMessageContaining("db-2 is listed twice");
        assertThatThrownBy(this::send).hasMessageContaining("must be at least one");
        assertThat(send(change).accepted()).isTrue();
    }

    private CommandResult send(AddressChange... changes) throws Exception {
        return arbiter.execute(new AdminCommand.ConfirmAddresses("orders", List.of(changes), "ann", "new network"))
                .get();
    }
}
