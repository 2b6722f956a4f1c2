package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.agent.core.Identity;
import org.haarbiter.agent.daemon.AgentNode;
import org.haarbiter.agent.daemon.Supervision;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.link.TestAuthority;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.master.admin.AdminServer;
import org.haarbiter.master.admin.Role;
import org.haarbiter.settings.SettingsReader;
import org.haarbiter.settings.Timing;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/**
 * Every act of the console in a real browser, as viewer, operator and admin. Masters are processes with TLS and tokens, reached by one name;
 * agents are real, and their servers are in memory.
 */
@Tag("servers")
class ConsoleActsIT {
    private static final String NAME = "console.test";
    private static final String ADDRESS = "https://" + NAME + ":" + LoopbackMasters.ADMIN;
    private static final String GROUP = "/groups/orders";
    private static final List<String> SITES = List.of("north", "south", "west");
    private static final Duration VALID = Duration.ofDays(100);
    private static final Timing TIMING = new Timing(250, 3_000, 10_000, 500, 10, 250, 1_500, 2, 1_000);

    private final Map<String, MemoryServer> servers = new TreeMap<>();
    private final Map<String, AgentNode> agents = new TreeMap<>();
    private final Map<String, AgentFactory> agentFactories = new TreeMap<>();
    private final Set<String> done = new TreeSet<>();
    private final Browser browser = new Browser("MAP " + NAME + " " + LoopbackMasters.host(3));

    @Test
    void eachRoleMayDoItsActsAndNoOthers() throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-console-acts-");
        System.out.println("evidence is kept in " + work + " if this fails");
        TestAuthority authority = new TestAuthority(work, "ours");
        try (browser;
                LoopbackMasters masters = new LoopbackMasters(work, 3);
                ServerSocket web = new ServerSocket(0, 10_000, InetAddress.getLoopbackAddress())) {
            startMasters(masters, authority, work);
            startGroup("orders", 1, masters, authority, work);
            startGroup("old", 2, masters, authority, work);
            browser.openOnceThere(ADDRESS + "/console/");
            logIn(Role.ADMIN);
            browser.await("h1", "All 2 groups take writes");
            assertThat(browser.complaints()).allMatch(said -> said.contains("401"));
            anAdminSetsUp(web.getLocalPort());
            logIn(Role.OPERATOR);
            anOperatorActsOnAGroup();
            anOperatorActsOnSitesAndNames();
            logIn(Role.ADMIN);
            anAdminTakesAway();
            assertThat(browser.complaints())
                    .as("the browser's console")
                    .allMatch(said -> said.matches(".*/v1/masters/m. .* 404 .*"));
            List<?> offered = (List<?>) Objects.requireNonNull(
                    browser.run("return import('/console/acts.js').then(all => Object.keys(all.ACTS))"));
            assertThat(done)
                    .containsExactlyInAnyOrderElementsOf(
                            offered.stream().map(String::valueOf).toList());
        } finally {
            agents.values().forEach(AgentNode::close);
        }
        Arena.deleteWorkDirectory(work);
    }

    private void startMasters(LoopbackMasters masters, TestAuthority authority, Path work) throws Exception {
        StringBuilder tokens = new StringBuilder();
        for (Role role : Role.values()) {
            byte[] hash =
                    MessageDigest.getInstance("SHA-256").digest(token(role).getBytes(StandardCharsets.UTF_8));
            tokens.append("the-" + role.word() + " " + role.word() + " "
                    + HexFormat.of().formatHex(hash) + "\n");
        }
        Path file = Files.setPosixFilePermissions(
                Files.writeString(work.resolve("tokens"), tokens), PosixFilePermissions.fromString("rw-------"));
        for (int i = 1; i <= 3; i++) {
            TlsSettings tls = authority.issue(
                    "m" + i,
                    "EC",
                    "ip:" + LoopbackMasters.host(i) + ",uri:ha-arbiter://" + LoopbackMasters.CLUSTER + "/master/m" + i,
                    VALID);
            masters.start(i, """
        timing: {profile: normal, silence-millis: 3000, lease-millis: 10000}
        adopt-millis: 1000
        %s
        access: {tokens-file: %s}
        console: {address: "%s", links: {Runbook: "https://wiki.test/{group}"}}
        """.formatted(yaml(tls), file, ADDRESS));
        }
    }

    private static String yaml(TlsSettings tls) throws IOException {
        return "tls: {certificate: %s, key: %s, ca: %s, refused: %s}"
                .formatted(
                        tls.certificate(),
                        tls.key(),
                        tls.ca(),
                        Files.writeString(tls.ca().resolveSibling("refused"), ""));
    }

    private static String token(Role role) {
        return role.word().repeat(8);
    }

    private void startGroup(String group, int number, LoopbackMasters masters, TestAuthority authority, Path work)
            throws Exception {
        MemoryFleet fleet = new MemoryFleet();
        for (String site : SITES) {
            String name = group + "-" + site;
            String host = "127.8.3." + (10 * number + SITES.indexOf(site));
            MemoryServer server = fleet.add(new Endpoint(host, 3306));
            if (!site.equals("north")) {
                server.configureSource(server(group + "-north").address());
            }
            servers.put(name, server);
            TlsSettings issued = authority.issue(
                    name,
                    "EC",
                    "ip:" + host + ",uri:ha-arbiter://" + LoopbackMasters.CLUSTER + "/agent/" + group + "/" + name,
                    VALID);
            Path file = Files.writeString(work.resolve(name + ".yaml"), yaml(issued));
            TlsSettings tls = SettingsReader.file(file)
                    .read(root -> Objects.requireNonNull(TlsSettings.ofArbiter(root.section("tls"), null)));
            Tls loaded = Tls.load(tls);
            AgentFactory factory = port -> new AgentNode(
                    new Identity(group, name, site, new Endpoint(host, port), new Endpoint(host, 17_401), true),
                    new MemoryEngine(fleet, server),
                    TIMING,
                    0,
                    work.resolve(name),
                    masters.at(LoopbackMasters.AGENTS),
                    loaded,
                    Supervision.none());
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

    private void anAdminSetsUp(int port) {
        go(GROUP);
        act("set-policy", "", "drills", "kill");
        act("set-class", "", "name", "reports");
        go("/dns");
        act("set-records", "", "name", "www", "lines", "192.0.2.7");
        browser.await("main", "192.0.2.7");
        go("/endpoints");
        act("set-endpoints", "", "name", "web", "json", """
        {"ttlSeconds":5,"mode":"all","minHealthy":0,"loads":{},"check":{"kind":"tcp","port":%d,"path":"","host":"","expectedStatus":0,\
        "expectedBody":"","trusted":false,"intervalMillis":2000,"timeoutMillis":1500,"rise":1,"fall":3},"endpoints":{\
        "a":{"address":"127.0.0.1","site":"","weight":1,"order":0,"capacity":0},"b":{"address":"127.0.0.2","site":"","weight":1,"order":0,"capacity":0}}}""".formatted(port));
        browser.await("main", "127.0.0.2");
        for (String view : Browser.VIEWS) {
            browser.view(view);
            browser.assertUsable(view);
        }
        for (Role role : List.of(Role.VIEWER, Role.OPERATOR)) {
            logIn(role);
            eachActBeyondItsRoleIsGreyAndRefused(role);
        }
    }

    /** Who takes the grey off a button gets no further: the masters decide. */
    private void eachActBeyondItsRoleIsGreyAndRefused(Role role) {
        for (String place : List.of(GROUP, "/sites/north", "/dns", "/endpoints", "/masters", "/")) {
            go(place);
            browser.await("buttons", () -> !browser.text("[data-act]").isEmpty());
            List<?> buttons = (List<?>)
                    Objects.requireNonNull(
                            browser.run(
                                    "return [...document.querySelectorAll('[data-act]')].map(each => [each.dataset.act, each.disabled, each.textContent])"));
            for (Object each : buttons) {
                List<?> button = (List<?>) each;
                Role needed = Objects.requireNonNull(AdminServer.roles().get(String.valueOf(button.get(0))));
                if (needed.compareTo(role) > 0) {
                    assertThat(button.get(1))
                            .as("%s is grey for %s", button, role)
                            .isEqualTo(true);
                    assertThat(String.valueOf(button.get(2))).contains("needs " + needed.word());
                } else {
                    assertThat(String.valueOf(button.get(2))).doesNotContain("needs");
                }
            }
        }
        AdminServer.roles().forEach((action, needed) -> {
            if (needed.compareTo(role) > 0) {
                assertThat(browser.run(
                                "return import('/console/answers.js').then(its => its.request('/v1/commands', {action: arguments[0]})).then(answer => answer.status)",
                                action))
                        .as("%s as %s", action, role)
                        .isEqualTo(403L);
            }
        });
    }

    private void anOperatorActsOnAGroup() {
        go(GROUP);
        browser.assertUsable("a group");
        assertThat(browser.run("return document.querySelector('a.out').href")).isEqualTo("https://wiki.test/orders");
        act("pause", "");
        act("resume", "");
        act("switchover", "", "at", "");
        browser.click("[data-act=cancel-switchover]");
        confirm("cancel-switchover");
        act("start-downtime", "orders-west");
        act("end-downtime", "orders-west");
        act("fence", "orders-west");
        browser.await("main td", "fenced");
        act("rebuild", "orders-west");
        act("unfence", "orders-west");
        awaitWell();
        act("promote", "orders-south");
        browser.await(".member.primary", "orders-south");
        awaitWell();
        act("drill", "");
        browser.await("h1", "epoch 3");
        awaitWell();
        aSwitchMeanwhileVoidsTheDialog();
        aLossTakesThreeSeconds();
        aKilledPrimaryIsTold();
    }

    private void aSwitchMeanwhileVoidsTheDialog() {
        browser.click("[data-act=failover]");
        browser.type("#reason", "it hangs");
        browser.await(".dialog", "Would be lost");
        assertThat(browser.enabled(".go")).as("before the name is typed").isFalse();
        browser.type("#typed", "orders");
        browser.await("the button", () -> browser.enabled(".go"));
        browser.assertUsable("a dialog");
        assertThat(command("{action: 'fence', group: 'orders', member: 'orders-west', onEpoch: 2}"))
                .contains("it was planned at epoch 2");
        browser.await(
                "another's switch",
                () -> command("{action: 'switchover', group: 'orders'}").contains("begins"));
        browser.await(".dialog", "The group has switched since you opened this");
        assertThat(browser.enabled(".go")).isFalse();
        browser.press(Keys.ESCAPE);
        awaitWell();
    }

    /** An act beside the dialog, as another operator's would be. Its plan is asked first, since a refusal would stand in the browser's console. */
    private String command(String act) {
        return String.valueOf(browser.run("""
        const act = {...%s, by: 'another', reason: 'meanwhile'};
        return import('/console/answers.js').then(async its => {
          const plan = await (await its.request('/v1/plans', act)).json();
          return plan.accepted ? (await (await its.request('/v1/commands', act)).json()).sentence : plan.sentence;
        })""".formatted(act)));
    }

    private void aLossTakesThreeSeconds() {
        browser.click("[data-act=failover]");
        browser.await(".loss", "lacked 0 transactions");
        long began = System.nanoTime();
        browser.click("#loss");
        browser.await(".terminal", "--accept-data-loss");
        browser.type("#reason", "a test");
        browser.type("#typed", "orders");
        browser.await("the button", () -> browser.enabled(".go"));
        assertThat(System.nanoTime() - began).isGreaterThanOrEqualTo(3_000_000_000L);
        confirm("failover");
        browser.await("h1", "epoch 5");
        awaitWell();
    }

    private void aKilledPrimaryIsTold() {
        String primary = browser.text("tr:has(td:nth-child(3)):not(:has(.more)) td:first-child")
                .lines()
                .findFirst()
                .orElseThrow()
                .strip();
        act("drill-kill", "");
        browser.await("h1", "epoch 6");
        server(primary).restart();
        awaitWell();
        go("/drills");
        browser.await("main td", "a drill");
        go(GROUP);
        String next = browser.text("tr:has(td:nth-child(3)):not(:has(.more)) td:first-child")
                .lines()
                .findFirst()
                .orElseThrow()
                .strip();
        server(next).kill();
        browser.await("h1", "epoch 7");
        server(next).restart();
        go(GROUP + "/switches/7");
        browser.await(".summary", "the process of " + next + " has ended");
        act("ack", "");
        act("note", "");
        browser.await("main td", "the-operator: a test");
        browser.assertUsable("a switch");
        assertThat(browser.sheets()).as("sheets of paper").isEqualTo(1);
        browser.run("navigator.clipboard.writeText = () => Promise.reject(new Error('as without HTTPS'))");
        assertThat(copied("Copy as Markdown"))
                .contains("**orders, switch 7**", "- Seen of " + next, "| switch-completed |");
        assertThat(copied("Copy link")).isEqualTo(ADDRESS + "/console/groups/orders/switches/7");
        go(GROUP);
        awaitWell();
    }

    private String copied(String button) {
        browser.click(By.xpath("//button[.='" + button + "']"));
        browser.await(".by-hand", "Ctrl-C");
        String text = String.valueOf(browser.run("return document.querySelector('.by-hand textarea').value"));
        browser.click(".by-hand button");
        browser.await("it to close", () -> browser.text(".by-hand").isEmpty());
        return text;
    }

    private void anOperatorActsOnSitesAndNames() {
        go("/sites/north");
        act("evacuate", "");
        browser.await("main", "All its groups have left");
        browser.assertUsable("a site");
        browser.click("[data-act=stop-evacuation]");
        finish("stop-evacuation");
        act("return", "");
        browser.await(
                "the groups' return", () -> browser.text("[data-act=return]").isEmpty());
        act("evacuate", "");
        browser.await("main", "All its groups have left");
        act("end-evacuation", "");
        go("/dns");
        act("repair-dns", "");
        go("/endpoints");
        act("drain-endpoint", "b");
        act("undrain-endpoint", "b");
        act("hold-endpoint", "a");
        act("release-endpoint", "a");
    }

    private void anAdminTakesAway() throws IOException {
        go("/endpoints");
        act("remove-endpoints", "");
        go("/dns");
        act("remove-records", "");
        go(GROUP);
        act("remove-class", "");
        go("/groups/old");
        awaitWell();
        Objects.requireNonNull(agents.remove("old-north")).close();
        agents.put(
                "old-north",
                Objects.requireNonNull(agentFactories.get("old-north")).start(3307));
        act("confirm-addresses", "");
        browser.await(".topology", ":3307");
        awaitWell();
        server("old-north").kill();
        browser.await("main td", "away");
        Objects.requireNonNull(agents.remove("old-north")).close();
        act("remove-member", "old-north");
        List.of("old-south", "old-west")
                .forEach(name -> Objects.requireNonNull(agents.remove(name)).close());
        act("forget-group", "");
        browser.await("h1", "old was forgotten");
        assertThat(browser.complaints()).allMatch(said -> said.matches(".* 40[134] .*"));
        go("/masters");
        String follower = browser.text("h1").startsWith("m1") ? "m2" : "m1";
        act("transfer-leader", follower);
        browser.await("h1", follower + " leads");
        String other = follower.equals("m1") ? "m2" : "m1";
        act("remove-master", other);
        browser.await("two masters", () -> !browser.text(".masters").contains(other));
        act("add-master", "", "raft", LoopbackMasters.host(other.equals("m1") ? 1 : 2) + ":" + LoopbackMasters.RAFT);
        browser.await(".masters", other);
    }

    private void logIn(Role role) {
        if (!browser.text("footer").isEmpty()) {
            browser.click(By.xpath("//button[.='Log out']"));
        }
        browser.type(".login input", token(role) + Keys.ENTER);
        browser.await("footer", "the-" + role.word());
    }

    private void go(String place) {
        browser.run(
                "history.pushState(null, '', arguments[0]); dispatchEvent(new PopStateEvent('popstate')); return new Promise(requestAnimationFrame)",
                "/console" + place);
        browser.await(place, () -> !browser.text("main h1").isEmpty());
    }

    private void awaitWell() {
        browser.await("h1", " is well");
    }

    /**
     * Gives an act through its dialog.
     *
     * @param row what the button's row of a table begins with; empty for the page's first such button
     * @param fields ids and values, in turn
     */
    private void act(String action, String row, String... fields) {
        String within = row.isEmpty() ? "" : "//tr[normalize-space(td[1])='" + row + "']";
        browser.await(
                "the button of " + action,
                () -> Boolean.TRUE.equals(browser.run(
                        "document.querySelectorAll('.more').forEach(each => each.open = true); return !!document.querySelector(`[data-act=${arguments[0]}]`)",
                        action)));
        browser.click(By.xpath(within + "//button[@data-act='" + action + "']"));
        for (int i = 0; i < fields.length; i += 2) {
            if (fields[i].equals("at")) {
                browser.await(".dialog", "When, in UTC");
                // What keys make a date depends on the browser's language.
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
        browser.await("the masters' consent to " + action, () -> {
            String name = browser.text(".dialog label b");
            if (!name.isEmpty() && !name.equals(browser.run("return document.getElementById('typed').value"))) {
                browser.type("#typed", name);
            }
            return browser.enabled(".go");
        });
        browser.click(".go");
        finish(action);
    }

    private void finish(String action) {
        browser.await(
                "the answer to " + action,
                () -> !browser.text(".dialog .summary[role=status]").isEmpty());
        assertThat(browser.text(".dialog .done"))
                .as("%s: %s", action, browser.text(".dialog"))
                .isNotEmpty();
        browser.press(Keys.ESCAPE);
        browser.await("the dialog to close", () -> browser.text(".dialog").isEmpty());
        done.add(action);
    }
}
