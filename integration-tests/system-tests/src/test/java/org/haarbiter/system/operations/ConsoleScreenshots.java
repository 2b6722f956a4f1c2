package org.haarbiter.system.operations;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.FakeFleet;
import org.haarbiter.testkit.cluster.LoopbackMasters;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Test;

/**
 * Takes screenshots of every view with 0, 1, 60 and 1,000 groups, before and after a site loss, and measures the fleet
 * view's paint time. Review the images manually; docs/contributing/development.md has the command.
 */
class ConsoleScreenshots {
    private static final Path OUTPUT_DIR = Path.of("target", "console");
    private static final String CONSOLE =
            "http://" + LoopbackMasters.host(1) + ":" + LoopbackMasters.ADMIN_PORT + "/console/";
    private static final int PAGE_LOADS = 15;

    /** Thousands of heartbeats per second would take CPU time from the browser being measured. */
    private static final String SLOW_HEARTBEATS =
            "timing: {profile: wan, heartbeat-interval-millis: 5000, heartbeat-timeout-millis: 15000, lease-millis: 30000}\n";

    /** Records the time of the first frame after the fleet map is added to the page. */
    private static final String PAINT_TIMER_SCRIPT = """
        new MutationObserver((_, observer) => {
          if (!document.querySelector('.map a')) return;
          observer.disconnect();
          setTimeout(() => window.painted = performance.now());
        }).observe(document, {childList: true, subtree: true})""";

    @Test
    void capture() throws IOException {
        Files.createDirectories(OUTPUT_DIR);
        try (Browser browser = new Browser()) {
            browser.addInitScript(PAINT_TIMER_SCRIPT);
            for (String groups : System.getProperty("groups", "1,60,1000").split(",", -1)) {
                capture(browser, Integer.parseInt(groups));
            }
        }
    }

    private static void capture(Browser browser, int groups) throws IOException {
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-screenshots-");
        String settings = groups > 100 ? SLOW_HEARTBEATS : "timing: {profile: normal}\n";
        Timing timing = SettingsReader.file(Files.writeString(workDir.resolve("timing.yaml"), settings))
                .read(root -> Timing.read(root.section("timing")));
        browser.open("about:blank");
        try (LoopbackMasters masters = new LoopbackMasters(workDir, 1);
                FakeFleet fleet = new FakeFleet(groups, masters.addresses(LoopbackMasters.AGENT_PORT), timing)) {
            masters.start(1, settings + "adoption-delay-millis: 3000\n");
            ArbiterApi api = new ArbiterApi(masters.addresses(LoopbackMasters.ADMIN_PORT), Host.local());
            browser.await("a leader", () -> api.status() != null);
            browser.open(CONSOLE);
            if (groups == 1) {
                captureViews(browser, "0");
            }
            fleet.start();
            browser.openView("Fleet");
            browser.await(".counts", groups + (groups == 1 ? " is healthy" : " are healthy"));
            if (groups > 1) {
                measure(browser, groups);
            }
            captureViews(browser, groups + "");
            fleet.loseSite("south");
            browser.await(".counts", "problem");
            screenshot(browser, groups + "-site-loss-detected");
            browser.await(".switches", "no heartbeat");
            browser.await("h1", groups == 1 ? "The group accepts" : "All " + groups);
            captureViews(browser, groups + "-site-loss");
            browser.click(".switches a");
            browser.await("main", "Timeline");
            screenshot(browser, groups + "-switch");
            browser.click(".breadcrumbs a");
            browser.await("main", "Guarantees");
            screenshot(browser, groups + "-group");
            browser.click("[data-command=failover]");
            browser.await(".dialog", "was missing");
            screenshot(browser, groups + "-dialog");
            browser.open(CONSOLE + "sites/north");
            browser.await("main", "Evacuation preview");
            screenshot(browser, groups + "-site");
        }
    }

    private static void measure(Browser browser, int groups) {
        double[] millis = new double[PAGE_LOADS];
        double[] renderMillis = new double[PAGE_LOADS];
        for (int i = 0; i < PAGE_LOADS; i++) {
            browser.open("about:blank");
            browser.clearCache();
            // Let the cached status expire, as when no console has been open recently.
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1_300));
            browser.open(CONSOLE);
            millis[i] = ((Number)
                            Objects.requireNonNull(
                                    browser.run(
                                            "return new Promise(done => setInterval(() => window.painted && done(window.painted), 100))")))
                    .doubleValue();
            renderMillis[i] = millis[i]
                    - ((Number)
                                    Objects.requireNonNull(
                                            browser.run(
                                                    "return performance.getEntriesByName(location.origin + '/v1/status')[0].responseEnd")))
                            .doubleValue();
        }
        Distribution.of(millis).print(groups + " groups: paint time with a cold cache");
        Distribution.of(renderMillis).print(groups + " groups: paint time from the status response");
    }

    private static void captureViews(Browser browser, String prefix) throws IOException {
        for (String view : Browser.VIEWS) {
            browser.openView(view);
            screenshot(browser, prefix + "-" + view.toLowerCase(Locale.ROOT));
        }
    }

    private static void screenshot(Browser browser, String name) throws IOException {
        browser.run("scrollTo(0, 0)");
        browser.setColorScheme("dark");
        browser.resize(380, 900);
        browser.screenshot(OUTPUT_DIR.resolve(name + "-phone.png"));
        browser.setColorScheme("light");
        browser.resize(1_400, 900);
        browser.screenshot(OUTPUT_DIR.resolve(name + ".png"));
    }
}
