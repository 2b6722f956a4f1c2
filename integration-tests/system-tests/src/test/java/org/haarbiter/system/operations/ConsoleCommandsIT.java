package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.daemon.AgentNode;
import org.haarbiter.agent.daemon.WatchdogReporter;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.admin.AccessRole;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.LoopbackMasters;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/**
 * Runs every console command in a real browser, as viewer, operator and admin. The masters are processes with TLS and
 * tokens behind one host name. The agents are real, and their servers are in memory.
 */
@Tag("operations")
class ConsoleCommandsIT {
    private static final String HOST_NAME = "console.test";
    private static final String ADDRESS = "https://" + HOST_NAME + ":" + LoopbackMasters.ADMIN_PORT;
    private static final String GROUP_PAGE = "/groups/orders";
    private static final List<String> SITES = List.of("north", "south", "west");
    private static final Duration CERT_VALIDITY = Duration.ofDays(100);
    private static final Timing TIMING = new Timing(250, 3_000, 10_000, 500, 10, 250, 1_500, 1_000, 10_000, 250);

    private final Map<String, MemoryServer> servers = new TreeMap<>();
    private final Map<String, AgentNode> agents = new TreeMap<>();
    private final Map<String, AgentFactory> agentFactories = new TreeMap<>();
    private final Map<AccessRole, String> tokens = new EnumMap<>(AccessRole.class);
    private final Set<String> executedCommands = new TreeSet<>();
    private final Browser browser = new Browser("MAP " + HOST_NAME + " " + LoopbackMasters.host(3));

    @Test
    void eachRoleCanRunOnlyItsCommands() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-console-commands-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        TestCa ca = new TestCa(workDir, "trusted");
        try (browser;
                LoopbackMasters masters = new LoopbackMasters(workDir, 3);
                ServerSocket web = new ServerSocket(0, 10_000, InetAddress.getLoopbackAddress())) {
            startMasters(masters, ca);
            startGroup("orders", 1, masters, ca, workDir);
            startGroup("old", 2, masters, ca, workDir);
            browser.openWhenReady(ADDRESS + "/console/");
            logIn(AccessRole.ADMIN);
            browser.await("h1", "All 2 groups accept writes");
            assertThat(browser.consoleErrors()).allMatch(message -> message.contains("401"));
            runAdminSetupCommands(web.getLocalPort());
            logIn(AccessRole.OPERATOR);
            runGroupCommands();
            runSiteAndDnsCommands();
            runChangeCommands();
            logIn(AccessRole.ADMIN);
            runAdminRemovalCommands();
            // An open page learns from a 404 that its master or group is gone.
            assertThat(browser.consoleErrors())
                    .as("the browser's console")
                    .allMatch(message -> message.matches(".*/v1/(masters/m.|groups/old) .* 404 .*"));
            List<?> offeredCommands = (List<?>) Objects.requireNonNull(
                    browser.run("return import('/console/commands.js').then(all => Object.keys(all.COMMANDS))"));
            assertThat(executedCommands)
                    .containsExactlyInAnyOrderElementsOf(
                            offeredCommands.stream().map(String::valueOf).toList());
        } finally {
            agents.values().forEach(AgentNode::close);
        }
        WorkDirectories.delete(workDir);
    }

    private void startMasters(LoopbackMasters masters, TestCa ca) throws Exception {
        for (int i = 1; i <= 3; i++) {
            TlsSettings tls = ca.issue(
                    "m" + i,
                    "EC",
                    "ip:" + LoopbackMasters.host(i) + ",uri:ha-arbiter://" + LoopbackMasters.CLUSTER + "/master/m" + i,
                    CERT_VALIDITY);
            masters.start(i, """
        timing: {profile: normal, heartbeat-timeout-millis: 3000, lease-millis: 10000}
        adoption-delay-millis: 5000
        %s
        access: {certificates: {root: admin}}
        console: {address: "%s", links: {Runbook: "https://wiki.test/{group}"}}
        """.formatted(yaml(tls), ADDRESS));
        }
        TlsSettings root = ca.issue("root", "EC", "dns:root");
        for (AccessRole role : AccessRole.values()) {
            ProcessBuilder add = new ProcessBuilder(
                    Checkout.launcher("hactl"), "user", "add", "the-" + role.label(), "--role", role.label());
            add.environment()
                    .putAll(Map.of(
                            "HA_MASTERS",
                                    masters.addresses(LoopbackMasters.ADMIN_PORT).stream()
                                            .map(HostPort::toString)
                                            .collect(Collectors.joining(",")),
                            "HA_CA", root.ca().toString(),
                            "HA_CERT", root.certificate().toString(),
                            "HA_KEY", root.key().toString()));
            CommandOutput added = Polling.await("a leader adds the user", Duration.ofMinutes(2))
                    .until(() -> CommandOutput.run(add), output -> output.exitCode() == 0);
            tokens.put(role, added.out().strip());
        }
    }

    private static String yaml(TlsSettings tls) throws IOException {
        return "tls: {certificate: %s, key: %s, ca: %s, revoked-serials-file: %s}"
                .formatted(
                        tls.certificate(),
                        tls.key(),
                        tls.ca(),
                        Files.writeString(tls.ca().resolveSibling("revoked-serials"), ""));
    }

    private void startGroup(String group, int number, LoopbackMasters masters, TestCa ca, Path workDir)
            throws Exception {
        MemoryFleet fleet = new MemoryFleet();
        for (String site : SITES) {
            String name = group + "-" + site;
            String host = "127.8.3." + (10 * number + SITES.indexOf(site));
            MemoryServer server = fleet.add(new HostPort(host, 3306));
            if (!site.equals("north")) {
                server.configureSource(server(group + "-north").address());
            }
            servers.put(name, server);
            TlsSettings certificate = ca.issue(
                    name,
                    "EC",
                    "ip:" + host + ",uri:ha-arbiter://" + LoopbackMasters.CLUSTER + "/agent/" + group + "/" + name,
                    CERT_VALIDITY);
            Path file = Files.writeString(workDir.resolve(name + ".yaml"), yaml(certificate));
            TlsSettings tls = SettingsReader.file(file)
                    .read(root -> Objects.requireNonNull(TlsSettings.readForArbiter(root.section("tls"), null)));
            TlsContext tlsContext = TlsContext.load(tls);
            AgentFactory factory = port -> new AgentNode(
                    new MemberIdentity(group, name, site, new HostPort(host, port), new HostPort(host, 17_401), true),
                    new MemoryEngine(fleet, server),
                    TIMING,
                    0,
                    workDir.resolve(name),
                    masters.addresses(LoopbackMasters.AGENT_PORT),
                    tlsContext,
                    WatchdogReporter.none());
            agentFactories.put(name, factory);
            agents.put(name, factory.start(server.address().port()));
        }
    }

    private interface AgentFactory {
        /** Starts an agent that reports this port for its server. */
        AgentNode start(int port) throws IOException;
    }

    private MemoryServer server(String name) {
        return Objects.requireNonNull(servers.get(name), name);
    }

    private void runAdminSetupCommands(int port) {
        navigate(GROUP_PAGE);
        runCommand("set-policy", "", "drills", "kill", "survive", "site");
        browser.await("main", "Must survive\nsite");
        runCommand("set-traffic-class", "", "name", "reports");
        navigate("/dns");
        runCommand("set-records", "", "name", "www", "lines", "192.0.2.7");
        browser.await("main", "192.0.2.7");
        navigate("/endpoints");
        runCommand("set-endpoints", "", "name", "web", "json", """
        {"ttlSeconds":5,"mode":"all","minHealthy":0,"loads":{},"check":{"kind":"tcp","port":%d,"path":"","host":"","expectedStatus":0,\
        "expectedBody":"","service":"","tls":false,"verifyCertificate":false,"intervalMillis":2000,"timeoutMillis":1500,"rise":1,"fall":3},"endpoints":{\
        "a":{"address":"127.0.0.1","site":"","weight":1,"order":0,"capacity":0},"b":{"address":"127.0.0.2","site":"","weight":1,"order":0,"capacity":0}}}""".formatted(port));
        browser.await("main", "127.0.0.2");
        for (String view : Browser.VIEWS) {
            browser.openView(view);
            browser.assertUsable(view);
        }
        for (AccessRole role : List.of(AccessRole.VIEWER, AccessRole.OPERATOR)) {
            logIn(role);
            verifyCommandsAboveRoleAreDisabledAndDenied(role);
        }
    }

    /** Enabling a disabled button does not help, because the masters enforce the roles. */
    private void verifyCommandsAboveRoleAreDisabledAndDenied(AccessRole role) {
        for (String path : List.of(GROUP_PAGE, "/sites/north", "/dns", "/endpoints", "/masters", "/")) {
            navigate(path);
            browser.await("buttons", () -> !browser.text("[data-command]").isEmpty());
            List<?> buttons = (List<?>)
                    Objects.requireNonNull(
                            browser.run(
                                    "return [...document.querySelectorAll('[data-command]')].map(each => [each.dataset.command, each.disabled, each.textContent])"));
            for (Object element : buttons) {
                List<?> button = (List<?>) element;
                AccessRole requiredRole =
                        Objects.requireNonNull(AccessRole.byCommand().get(String.valueOf(button.get(0))));
                if (requiredRole.compareTo(role) > 0) {
                    assertThat(button.get(1))
                            .as("%s is disabled for %s", button, role)
                            .isEqualTo(true);
                    assertThat(String.valueOf(button.get(2))).contains("requires " + requiredRole.label());
                } else {
                    assertThat(String.valueOf(button.get(2))).doesNotContain("requires");
                }
            }
        }
        AccessRole.byCommand().forEach((action, requiredRole) -> {
            if (requiredRole.compareTo(role) > 0) {
                assertThat(browser.run(
                                "return import('/console/api.js').then(api => api.request('/v1/commands', {command: arguments[0]})).then(response => response.status)",
                                action))
                        .as("%s as %s", action, role)
                        .isEqualTo(403L);
            }
        });
    }

    private void runGroupCommands() {
        navigate(GROUP_PAGE);
        browser.await(".chart", "now");
        browser.await("[aria-label=Guarantees]", "Primary fails\tyes\tnothing");
        browser.assertUsable("a group");
        assertThat(browser.run("return document.querySelector('a.external').href"))
                .isEqualTo("https://wiki.test/orders");
        runCommand("pause", "");
        runCommand("resume", "");
        runCommand("switchover", "", "at", "");
        browser.click("[data-command=cancel-switchover]");
        confirm("cancel-switchover");
        runCommand("start-downtime", "orders-west");
        runCommand("end-downtime", "orders-west");
        runCommand("fence", "orders-west");
        browser.await("[aria-label=Members] td", "fenced");
        runCommand("rebuild", "orders-west");
        runCommand("unfence", "orders-west");
        awaitHealthy();
        runCommand("promote", "orders-south");
        browser.await(".member.primary", "orders-south");
        awaitHealthy();
        runCommand("drill", "");
        browser.await("h1", "epoch 3");
        awaitHealthy();
        verifyConcurrentSwitchInvalidatesDialog();
        verifyDataLossConfirmationIsDelayed();
        verifyKilledPrimaryIsReported();
    }

    private void verifyConcurrentSwitchInvalidatesDialog() {
        browser.click("[data-command=failover]");
        browser.type("#reason", "it hangs");
        browser.await(".dialog", "Data loss");
        assertThat(browser.isEnabled(".submit")).as("before the name is typed").isFalse();
        browser.type("#typed", "orders");
        browser.await("the button", () -> browser.isEnabled(".submit"));
        browser.assertUsable("a dialog");
        assertThat(submitViaApi("{command: 'fence', group: 'orders', member: 'orders-west', expectedEpoch: 2}"))
                .contains("the plan was made at epoch 2");
        browser.await(
                "another operator's switchover",
                () -> submitViaApi("{command: 'switchover', group: 'orders'}").contains("started"));
        browser.await(".dialog", "The group has switched since you opened this");
        assertThat(browser.isEnabled(".submit")).isFalse();
        browser.press(Keys.ESCAPE);
        awaitHealthy();
    }

    /**
     * Submits a command as another operator while a dialog is open. A dry run comes first, because a rejection would
     * appear in the browser console.
     */
    private String submitViaApi(String commandJson) {
        return String.valueOf(browser.run("""
        const command = {...%s, actor: 'another', reason: 'meanwhile'};
        return import('/console/api.js').then(async api => {
          const plan = await (await api.request('/v1/plans', command)).json();
          return plan.accepted ? (await (await api.request('/v1/commands', command)).json()).message : plan.message;
        })""".formatted(commandJson)));
    }

    private void verifyDataLossConfirmationIsDelayed() {
        browser.click("[data-command=failover]");
        browser.await(".loss", "was missing 0 transactions");
        long start = System.nanoTime();
        browser.click("#loss");
        browser.await(".terminal", "--accept-data-loss");
        browser.type("#reason", "a test");
        browser.type("#typed", "orders");
        browser.await("the button", () -> browser.isEnabled(".submit"));
        assertThat(System.nanoTime() - start).isGreaterThanOrEqualTo(3_000_000_000L);
        confirm("failover");
        browser.await("h1", "epoch 5");
        awaitHealthy();
    }

    private void verifyKilledPrimaryIsReported() {
        String primary = browser.text("tr:has(td:nth-child(3)):not(:has(.menu)) td:first-child")
                .lines()
                .findFirst()
                .orElseThrow()
                .strip();
        runCommand("drill-kill", "");
        browser.await("h1", "epoch 6");
        server(primary).restart();
        awaitHealthy();
        navigate("/drills");
        browser.await("main tr", "\tdrill\t");
        navigate(GROUP_PAGE);
        String newPrimary = browser.text("tr:has(td:nth-child(3)):not(:has(.menu)) td:first-child")
                .lines()
                .findFirst()
                .orElseThrow()
                .strip();
        server(newPrimary).kill();
        browser.await("h1", "epoch 7");
        server(newPrimary).restart();
        navigate(GROUP_PAGE + "/switches/7");
        browser.await(".summary", "the process of " + newPrimary + " has exited");
        runCommand("clear-cooldown", "");
        browser.await("main td", "switch-completed");
        browser.assertUsable("a switch");
        assertThat(browser.printedPageCount()).as("printed pages").isEqualTo(1);
        browser.run("navigator.clipboard.writeText = () => Promise.reject(new Error('the clipboard requires HTTPS'))");
        assertThat(copyText("Copy as Markdown"))
                .contains("**orders, switch 7**", "- State of " + newPrimary, "| switch-completed |");
        assertThat(copyText("Copy link")).isEqualTo(ADDRESS + "/console/groups/orders/switches/7");
        navigate(GROUP_PAGE);
        awaitHealthy();
    }

    private String copyText(String button) {
        browser.click(By.xpath("//button[.='" + button + "']"));
        browser.await(".manual-copy", "Ctrl-C");
        String text = String.valueOf(browser.run("return document.querySelector('.manual-copy textarea').value"));
        browser.click(".manual-copy button");
        browser.await("the panel to close", () -> browser.text(".manual-copy").isEmpty());
        return text;
    }

    private void runSiteAndDnsCommands() {
        navigate("/sites/north");
        runCommand("evacuate", "");
        browser.await("main", "All groups have been evacuated");
        browser.assertUsable("a site");
        browser.click("[data-command=stop-evacuation]");
        awaitCompletion("stop-evacuation");
        runCommand("failback", "");
        browser.await(
                "the failback", () -> browser.text("[data-command=failback]").isEmpty());
        runCommand("evacuate", "");
        browser.await("main", "All groups have been evacuated");
        runCommand("end-evacuation", "");
        navigate("/dns");
        runCommand("repair-dns", "");
        navigate("/endpoints");
        runCommand("drain-endpoint", "b");
        runCommand("undrain-endpoint", "b");
        runCommand("override-endpoint", "a");
        runCommand("clear-endpoint-override", "a");
    }

    /** The first change was an admin's, and the latest one cleared the override of endpoint a. */
    private void runChangeCommands() {
        navigate("/changes");
        browser.await("main td", "drills: none → kill");
        // The last three rows added the users.
        String policyUndo = "tr:nth-last-of-type(4) [data-command=undo]";
        browser.await(policyUndo, "requires admin");
        assertThat(browser.isEnabled(policyUndo)).isFalse();
        runCommand("mark-release", "", "name", "shop-2.4");
        browser.await("main td", "release shop-2.4");
        runCommand("freeze", "");
        browser.await(".banner", "frozen by the-operator");
        browser.await(
                "a rejected drill",
                () -> submitViaApi("{command: 'drill', group: 'orders'}").contains("frozen"));
        browser.assertUsable("the changes");
        browser.click("[data-command=undo]");
        browser.await(".dialog", "override: (none) → forced up");
        confirm("undo");
        browser.await("main td", "undo ");
        runCommand("unfreeze", "");
        browser.await("the end of the freeze", () -> !browser.text("header").contains("frozen"));
    }

    private void runAdminRemovalCommands() throws IOException {
        navigate("/endpoints");
        runCommand("remove-endpoints", "");
        navigate("/dns");
        runCommand("remove-records", "");
        navigate(GROUP_PAGE);
        runCommand("remove-traffic-class", "");
        navigate("/groups/old");
        awaitHealthy();
        Objects.requireNonNull(agents.remove("old-north")).close();
        agents.put(
                "old-north",
                Objects.requireNonNull(agentFactories.get("old-north")).start(3307));
        runCommand("confirm-addresses", "");
        browser.await(".topology", ":3307");
        awaitHealthy();
        server("old-north").kill();
        browser.await("[aria-label=Members] td", "out-of-sync");
        Objects.requireNonNull(agents.remove("old-north")).close();
        runCommand("remove-member", "old-north");
        List.of("old-south", "old-west")
                .forEach(name -> Objects.requireNonNull(agents.remove(name)).close());
        runCommand("delete-group", "");
        browser.await("h1", "old was deleted");
        assertThat(browser.consoleErrors()).allMatch(message -> message.matches(".* 40[134] .*"));
        navigate("/masters");
        String follower = browser.text("h1").startsWith("m1") ? "m2" : "m1";
        runCommand("transfer-leader", follower);
        browser.await("h1", follower + " is the leader");
        String other = follower.equals("m1") ? "m2" : "m1";
        runCommand("remove-master", other);
        browser.await("two masters", () -> !browser.text(".masters").contains(other));
        runCommand(
                "add-master",
                "",
                "raft",
                LoopbackMasters.host(other.equals("m1") ? 1 : 2) + ":" + LoopbackMasters.RAFT_PORT);
        browser.await(".masters", other);
    }

    private void logIn(AccessRole role) {
        if (!browser.text("footer").isEmpty()) {
            browser.click(By.xpath("//button[.='Log out']"));
        }
        browser.type(".login input", tokens.get(role) + Keys.ENTER);
        browser.await("footer", "the-" + role.label());
    }

    private void navigate(String path) {
        browser.run(
                "history.pushState(null, '', arguments[0]); dispatchEvent(new PopStateEvent('popstate')); return new Promise(requestAnimationFrame)",
                "/console" + path);
        browser.await(path, () -> !browser.text("main h1").isEmpty());
    }

    private void awaitHealthy() {
        browser.await("h1", "healthy");
    }

    /**
     * Runs a command through its dialog.
     *
     * @param row the start of the table row that has the button; empty for the first such button on the page
     * @param fields alternating field IDs and values
     */
    private void runCommand(String action, String row, String... fields) {
        String rowXpath = row.isEmpty() ? "" : "//tr[normalize-space(td[1])='" + row + "']";
        browser.await(
                "the button of " + action,
                () -> Boolean.TRUE.equals(browser.run(
                        "document.querySelectorAll('.menu').forEach(each => each.open = true); return !!document.querySelector(`[data-command=${arguments[0]}]`)",
                        action)));
        browser.click(By.xpath(rowXpath + "//button[@data-command='" + action + "']"));
        for (int i = 0; i < fields.length; i += 2) {
            if (fields[i].equals("at")) {
                browser.await(".dialog", "Start time in UTC");
                // The keystrokes for a date depend on the browser's locale.
                browser.run(
                        "const at = document.getElementById('at'); at.value = new Date(Date.now() + 864e5).toISOString().slice(0, 16); at.dispatchEvent(new Event('input'))");
            } else {
                browser.type("#" + fields[i], fields[i + 1]);
            }
        }
        confirm(action);
    }

    private void confirm(String action) {
        browser.type("#reason", "a test");
        browser.await(".terminal", "--reason 'a test'");
        browser.await("a successful dry run of " + action, () -> {
            String name = browser.text(".dialog label b");
            if (!name.isEmpty() && !name.equals(browser.run("return document.getElementById('typed').value"))) {
                browser.type("#typed", name);
            }
            return browser.isEnabled(".submit");
        });
        browser.click(".submit");
        awaitCompletion(action);
    }

    private void awaitCompletion(String action) {
        browser.await(
                "the response to " + action,
                () -> !browser.text(".dialog .summary[role=status]").isEmpty());
        assertThat(browser.text(".dialog .accepted"))
                .as("%s: %s", action, browser.text(".dialog"))
                .isNotEmpty();
        browser.press(Keys.ESCAPE);
        browser.await("the dialog to close", () -> browser.text(".dialog").isEmpty());
        executedCommands.add(action);
    }
}
