package org.haarbiter.trial;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.lab.Host;
import org.haarbiter.settings.SettingsReader;
import org.haarbiter.settings.Timing;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Photographs every view with none, 1, 60 and 1,000 groups, well and after the loss of a site, and measures how long the fleet takes to be
 * painted. Nothing is asserted: somebody must look. docs/development.md has the command.
 */
@Tag("servers")
class ConsolePictures {
    private static final Path PICTURES = Path.of("target", "console");
    private static final String CONSOLE =
            "http://" + LoopbackMasters.host(1) + ":" + LoopbackMasters.ADMIN + "/console/";
    private static final int LOADS = 15;

    /** Thousands of heartbeats a second would take the processors that the browser is measured on. */
    private static final String SELDOM =
            "timing: {profile: wide, heartbeat-millis: 5000, silence-millis: 15000, lease-millis: 30000}\n";

    /** Notes the time of the first frame after the map has come into the page. */
    private static final String PAINTED = """
        new MutationObserver((_, observer) => {
          if (!document.querySelector('.map a')) return;
          observer.disconnect();
          setTimeout(() => window.painted = performance.now());
        }).observe(document, {childList: true, subtree: true})""";

    @Test
    void take() throws IOException {
        Files.createDirectories(PICTURES);
        try (Browser browser = new Browser()) {
            browser.prepare(PAINTED);
            for (String groups : System.getProperty("groups", "1,60,1000").split(",", -1)) {
                take(browser, Integer.parseInt(groups));
            }
        }
    }

    private static void take(Browser browser, int groups) throws IOException {
        Path work = Arena.passingWorkDirectory("ha-arbiter-pictures-");
        String settings = groups > 100 ? SELDOM : "timing: {profile: normal}\n";
        Timing timing = SettingsReader.file(Files.writeString(work.resolve("timing.yaml"), settings))
                .read(root -> Timing.read(root.section("timing")));
        browser.open("about:blank");
        try (LoopbackMasters masters = new LoopbackMasters(work, 1);
                PretendedFleet fleet = new PretendedFleet(groups, masters.at(LoopbackMasters.AGENTS), timing)) {
            masters.start(1, settings + "adopt-millis: 3000\n");
            ArbiterApi api = new ArbiterApi(masters.at(LoopbackMasters.ADMIN), Host.here());
            browser.await("a leader", () -> api.status() != null);
            browser.open(CONSOLE);
            if (groups == 1) {
                views(browser, "0");
            }
            fleet.start();
            browser.view("Fleet");
            browser.await(".counts", groups + (groups == 1 ? " is well" : " are well"));
            if (groups > 1) {
                measure(browser, groups);
            }
            views(browser, groups + "");
            fleet.lose("south");
            browser.await(".counts", "problem");
            photograph(browser, groups + "-burning-at-first");
            browser.await(".switches", "nothing heard");
            browser.await("h1", groups == 1 ? "The group takes" : "All " + groups);
            views(browser, groups + "-burning");
            browser.click(".switches a");
            browser.await("main", "Timeline");
            photograph(browser, groups + "-switch");
            browser.click(".crumbs a");
            browser.await("main", "What it could bear");
            photograph(browser, groups + "-group");
            browser.click("[data-act=failover]");
            browser.await(".dialog", "lacked");
            photograph(browser, groups + "-act");
            browser.open(CONSOLE + "sites/north");
            browser.await("main", "An evacuation");
            photograph(browser, groups + "-site");
        }
    }

    private static void measure(Browser browser, int groups) {
        double[] millis = new double[LOADS];
        double[] drawn = new double[LOADS];
        for (int i = 0; i < LOADS; i++) {
            browser.open("about:blank");
            browser.forgetFiles();
            // Nobody has looked lately, and the last page has ended.
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1_300));
            browser.open(CONSOLE);
            millis[i] = ((Number)
                            Objects.requireNonNull(
                                    browser.run(
                                            "return new Promise(done => setInterval(() => window.painted && done(window.painted), 100))")))
                    .doubleValue();
            drawn[i] = millis[i]
                    - ((Number)
                                    Objects.requireNonNull(
                                            browser.run(
                                                    "return performance.getEntriesByName(location.origin + '/v1/status')[0].responseEnd")))
                            .doubleValue();
        }
        Spread.of(millis).print(groups + " groups painted, cold");
        Spread.of(drawn).print(groups + " groups painted, from the answer on");
    }

    private static void views(Browser browser, String fleet) throws IOException {
        for (String view : Browser.VIEWS) {
            browser.view(view);
            photograph(browser, fleet + "-" + view.toLowerCase(Locale.ROOT));
        }
    }

    private static void photograph(Browser browser, String name) throws IOException {
        browser.run("scrollTo(0, 0)");
        browser.scheme("dark");
        browser.size(380, 900);
        browser.photograph(PICTURES.resolve(name + "-phone.png"));
        browser.scheme("light");
        browser.size(1_400, 900);
        browser.photograph(PICTURES.resolve(name + ".png"));
    }
}
