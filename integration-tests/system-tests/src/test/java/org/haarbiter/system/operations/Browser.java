package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.logging.Level;
import java.util.regex.Pattern;
import org.haarbiter.testkit.ServerBinaries;
import org.jspecify.annotations.Nullable;
import org.openqa.selenium.By;
import org.openqa.selenium.ElementNotInteractableException;
import org.openqa.selenium.Keys;
import org.openqa.selenium.NoSuchElementException;
import org.openqa.selenium.OutputType;
import org.openqa.selenium.StaleElementReferenceException;
import org.openqa.selenium.WebDriverException;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeDriverService;
import org.openqa.selenium.chrome.ChromeOptions;
import org.openqa.selenium.logging.LogEntry;
import org.openqa.selenium.logging.LogType;
import org.openqa.selenium.logging.LoggingPreferences;
import org.openqa.selenium.support.ui.WebDriverWait;

/** Drives Debian's Chromium like an operator. Each step waits until it is possible. */
final class Browser implements AutoCloseable {
    static final List<String> VIEWS =
            List.of("Switches", "Changes", "Sites", "DNS", "Endpoints", "Masters", "Drills", "Reports", "Fleet");
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    private static final Pattern PDF_PAGE = Pattern.compile("/Type */Page\\b");

    private final ChromeDriver driver;

    /**
     * @param resolverRules the browser's host resolver rules, such as {@code MAP console.test 127.0.0.1}
     */
    Browser(String... resolverRules) {
        ChromeOptions options = new ChromeOptions();
        options.setBinary(ServerBinaries.onPath("chromium").toFile());
        options.addArguments(
                "--headless=new",
                "--no-sandbox",
                "--disable-gpu",
                "--no-proxy-server",
                "--window-size=1400,1000",
                "--host-resolver-rules=" + String.join(",", resolverRules));
        options.setAcceptInsecureCerts(true);
        LoggingPreferences logs = new LoggingPreferences();
        logs.enable(LogType.BROWSER, Level.ALL);
        options.setCapability("goog:loggingPrefs", logs);
        driver = new ChromeDriver(
                new ChromeDriverService.Builder()
                        .usingDriverExecutable(
                                ServerBinaries.onPath("chromedriver").toFile())
                        .build(),
                options);
    }

    void open(String address) {
        driver.get(address);
    }

    /** Opens a page of a master that may still be starting. */
    void openWhenReady(String address) {
        await(address, () -> {
            try {
                open(address);
                return !text(".brand").isEmpty();
            } catch (WebDriverException e) {
                return false; // the master is not listening yet
            }
        });
    }

    @Nullable
    Object run(String script, Object... arguments) {
        return driver.executeScript(script, arguments);
    }

    /** The text of all elements that match the selector. */
    String text(String selector) {
        return String.valueOf(run(
                "return [...document.querySelectorAll(arguments[0])].map(each => each.innerText ?? each.textContent).join('\\n')",
                selector));
    }

    void await(String selector, String text) {
        await(selector + " with '" + text + "'", () -> text(selector).contains(text));
    }

    void await(String description, BooleanSupplier condition) {
        new WebDriverWait(driver, TIMEOUT, POLL_INTERVAL)
                .ignoreAll(List.of(
                        StaleElementReferenceException.class,
                        NoSuchElementException.class,
                        ElementNotInteractableException.class))
                .withMessage(() -> description + "; page text: " + text(".dialog") + text("header, main"))
                .until(page -> condition.getAsBoolean());
    }

    boolean isEnabled(String selector) {
        return driver.findElement(By.cssSelector(selector)).isEnabled();
    }

    void click(String selector) {
        click(By.cssSelector(selector));
    }

    void click(By locator) {
        await("to click " + locator, () -> {
            WebElement element = driver.findElement(locator);
            if (!element.isEnabled()) {
                return false;
            }
            run("arguments[0].scrollIntoView({block: 'center'})", element);
            element.click();
            return true;
        });
    }

    /** Replaces the content of a field. */
    void type(String selector, String text) {
        await("to type into " + selector, () -> {
            WebElement field = driver.findElement(By.cssSelector(selector));
            field.sendKeys(field.getTagName().equals("select") ? text : Keys.chord(Keys.CONTROL, "a") + text);
            return true;
        });
    }

    void press(CharSequence... keys) {
        driver.switchTo().activeElement().sendKeys(keys);
    }

    void openView(String name) {
        click(By.xpath("//nav/a[.='" + name + "']"));
        await("nav [aria-current]", name);
        await("a heading", () -> !text("main h1").isEmpty());
    }

    void setColorScheme(String scheme) {
        driver.executeCdpCommand(
                "Emulation.setEmulatedMedia",
                Map.of("features", List.of(Map.of("name", "prefers-color-scheme", "value", scheme))));
    }

    void resize(int width, int height) {
        driver.executeCdpCommand(
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", false));
    }

    /** Asserts that axe-core reports no violation in either colour scheme, and that the page fits a phone's width. */
    void assertUsable(String description) {
        if (!Boolean.TRUE.equals(run("return !!window.axe"))) {
            try (InputStream axe = Objects.requireNonNull(Browser.class.getResourceAsStream("/axe.min.js"))) {
                run(new String(axe.readAllBytes(), StandardCharsets.UTF_8));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        for (String scheme : List.of("dark", "light")) {
            setColorScheme(scheme);
            assertThat(
                            run(
                                    "return axe.run({preload: false, resultTypes: ['violations']}).then(all => all.violations.map(one => one.id + ': ' + one.nodes[0].html).join('\\n'))"))
                    .as("axe-core on %s, %s", description, scheme)
                    .isEqualTo("");
        }
        resize(380, 800);
        assertThat((Long) run("return document.documentElement.scrollWidth"))
                .as("width of %s on a phone", description)
                .isLessThanOrEqualTo(380);
        resize(1_400, 900);
    }

    /** The number of A4 pages when printed. */
    long printedPageCount() {
        Object pdf = driver.executeCdpCommand("Page.printToPDF", Map.of("preferCSSPageSize", true))
                .get("data");
        return PDF_PAGE.matcher(
                        new String(Base64.getDecoder().decode(String.valueOf(pdf)), StandardCharsets.ISO_8859_1))
                .results()
                .count();
    }

    /** Runs a script in every page opened later, before the page's own scripts. */
    void addInitScript(String script) {
        driver.executeCdpCommand("Page.addScriptToEvaluateOnNewDocument", Map.of("source", script));
    }

    void clearCache() {
        driver.executeCdpCommand("Network.clearBrowserCache", Map.of());
    }

    void screenshot(Path file) throws IOException {
        Files.write(file, driver.getScreenshotAs(OutputType.BYTES));
    }

    /** The browser console's errors since the last call, excluding responses sent during a leader election. */
    List<String> consoleErrors() {
        return driver.manage().logs().get(LogType.BROWSER).getAll().stream()
                .map(LogEntry::getMessage)
                .filter(message -> !message.contains("responded with a status of 503"))
                .toList();
    }

    @Override
    public void close() {
        driver.quit();
    }
}
