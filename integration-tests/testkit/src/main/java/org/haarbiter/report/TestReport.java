package org.haarbiter.report;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;
import org.xml.sax.SAXException;

/**
 * Summarizes a run of {@code scripts/test.sh} from the XML reports of Surefire and Failsafe and from Maven's log: the
 * slowest classes, the skipped tests, the failures and the totals. The script runs this source file without a build, so
 * it may use only the JDK.
 */
public final class TestReport {
    /** The suite of all classes named {@code *Test}. Every other suite is a tag of classes named {@code *IT}. */
    private static final String UNIT = "unit";

    private static final Pattern SUITE = Pattern.compile("(?m)^[a-z][a-z-]*");
    private static final int SLOWEST_CLASSES = 15;
    private static final int MESSAGE_LENGTH = 300;
    private static final Pattern STARTED = Pattern.compile("(?m)\\[INFO\\] Running (org\\.haarbiter\\.[\\w.]+)$");
    private static final Pattern LOG_DIR = Pattern.compile("logs are kept in (\\S+) if this fails");

    private static final Pattern CLASS =
            Pattern.compile("(?m)^(?:public )?(abstract )?(?:final )?class \\w+(?:<[^{]*?>)?(?:\\s+extends (\\w+))?");

    private final List<ClassTime> classes = new ArrayList<>();
    private final List<String> jobTimes = new ArrayList<>();
    private final List<String> skips = new ArrayList<>();
    private final List<String> failures = new ArrayList<>();
    private final List<String> errors = new ArrayList<>();
    private final Set<String> logDirs = new TreeSet<>();
    private final Set<Prerequisite> missing;
    private int passed;
    private int unexpectedSkips;

    private record ClassTime(String name, double seconds) {}

    /**
     * A test prerequisite that a machine may lack. A skip is expected only if its reason begins with {@code needs} and
     * one of these phrases, and the machine really lacks that prerequisite.
     */
    enum Prerequisite {
        ROOT("root"),
        CAP_SYS_ADMIN("CAP_SYS_ADMIN"),
        CAP_SYS_NICE("CAP_SYS_NICE"),
        SOCK_DESTROY("SOCK_DESTROY"),
        PROCESS_EVENTS("process events"),
        CPU_0("CPU 0"),
        IPV6("IPv6"),
        PYTHON("python3"),
        SYSTEMD_ANALYZE("systemd-analyze"),
        /** Installs MySQL 8.0, MySQL 8.4, Consul and Java 11. */
        MICROMAMBA("micromamba"),
        CONTAINER_ENGINE("a container engine"),
        /**
         * A race inside a server, which a test can provoke but not force. Only the test can tell whether it occurred.
         */
        SERVER_RACE("a race in the server");

        private static final int NET_ADMIN_BIT = 12;
        private static final int SYS_ADMIN_BIT = 21;
        private static final int SYS_NICE_BIT = 23;

        /** PROC_PID_INIT_INO in the kernel's proc_ns.h. Other PID namespaces get no process events. */
        private static final String INITIAL_PID_NAMESPACE = "pid:[4026531836]";

        private final String phrase;

        Prerequisite(String phrase) {
            this.phrase = phrase;
        }

        /**
         * Checks the machine directly, without the code under test, so that a bug in that code cannot justify a skip.
         */
        boolean isMissing() throws IOException {
            return switch (this) {
                case ROOT -> !"root".equals(System.getProperty("user.name"));
                case CAP_SYS_ADMIN -> !hasCapability(SYS_ADMIN_BIT);
                case CAP_SYS_NICE -> !hasCapability(SYS_NICE_BIT);
                case SOCK_DESTROY -> !hasCapability(NET_ADMIN_BIT) || !kernelHas("CONFIG_INET_DIAG_DESTROY");
                case PROCESS_EVENTS ->
                    !hasCapability(NET_ADMIN_BIT)
                            || !readIfPresent("/proc/net/connector").contains("cn_proc")
                            || !Files.readSymbolicLink(Path.of("/proc/self/ns/pid"))
                                    .toString()
                                    .equals(INITIAL_PID_NAMESPACE);
                case CPU_0 -> !status("Cpus_allowed_list").startsWith("0");
                case IPV6 -> !readIfPresent("/proc/net/if_inet6").contains("0".repeat(31) + "1 ");
                case PYTHON, SYSTEMD_ANALYZE, MICROMAMBA ->
                    Stream.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1))
                            .noneMatch(directory -> Files.isExecutable(Path.of(directory, phrase)));
                case CONTAINER_ENGINE -> !dockerResponds();
                case SERVER_RACE -> true;
            };
        }

        private static boolean dockerResponds() throws IOException {
            Process docker = new ProcessBuilder("sh", "-c", "timeout 20 docker info >/dev/null 2>&1").start();
            return docker.onExit().join().exitValue() == 0;
        }

        private static boolean hasCapability(int bit) throws IOException {
            return (Long.parseUnsignedLong(status("CapEff"), 16) & (1L << bit)) != 0;
        }

        private static String status(String field) throws IOException {
            Matcher value =
                    Pattern.compile("(?m)^" + field + ":\\s*(\\S+)").matcher(readIfPresent("/proc/self/status"));
            if (!value.find()) {
                throw new IOException("/proc/self/status has no field " + field);
            }
            return value.group(1);
        }

        /**
         * True if the kernel was built with the option; false if not, or if the kernel configuration is unavailable.
         */
        private static boolean kernelHas(String option) throws IOException {
            Path compressed = Path.of("/proc/config.gz");
            if (!Files.isReadable(compressed)) {
                return readIfPresent("/boot/config-" + System.getProperty("os.version"))
                        .contains(option + "=y");
            }
            try (GZIPInputStream config = new GZIPInputStream(Files.newInputStream(compressed))) {
                return new String(config.readAllBytes(), StandardCharsets.UTF_8).contains(option + "=y");
            }
        }

        private static String readIfPresent(String file) throws IOException {
            return Files.isReadable(Path.of(file)) ? read(Path.of(file)) : "";
        }
    }

    /**
     * Reads the reports of a run.
     *
     * @param home the checkout
     * @param selection the jobs: suites, or parts such as {@code gate/unit}. The logs and reports of each are below
     *     {@code target/tests/NAME}, where each line of a file named {@code errors} fails the run, and {@code seconds}
     *     has the wall and CPU time
     * @param missing the prerequisites that this machine lacks
     */
    TestReport(Path home, List<String> selection, Set<Prerequisite> missing) throws IOException {

        this.missing = missing;
        StringBuilder log = new StringBuilder();
        for (Path file : outputFiles(home, selection, "maven\\.log")) {
            log.append(read(file));
        }
        for (Path file : outputFiles(home, selection, "errors")) {
            errors.addAll(read(file).lines().toList());
        }
        for (String job : selection) {
            for (Path file : outputFiles(home, List.of(job), "seconds")) {
                String[] seconds = read(file).strip().split(" ", 2);
                jobTimes.add("%6s s %6s s  %s".formatted(seconds[0], seconds[1], job));
            }
        }
        Set<String> unfinished = new TreeSet<>();
        STARTED.matcher(log).results().forEach(started -> unfinished.add(started.group(1)));
        for (Path file : outputFiles(home, selection, "TEST-.*\\.xml")) {
            addReport(file, home.relativize(file));
        }
        classes.forEach(finished -> unfinished.remove(finished.name()));
        for (String name : unfinished) {
            failures.add(simpleName(name) + ": the class started but left no report; its JVM crashed or was killed.");
        }
        Set<String> notRun = expectedClasses(home, selection);
        classes.forEach(finished -> notRun.remove(finished.name()));
        notRun.removeAll(unfinished);
        if (!notRun.isEmpty()) {
            errors.add("Test classes that did not run: "
                    + truncate(String.join(
                            ", ", notRun.stream().map(TestReport::simpleName).toList())));
        }
        if (passed + failures.size() + skips.size() == 0) {
            errors.add("No test ran.");
        }
        // A test that passes deletes its directory.
        LOG_DIR.matcher(log)
                .results()
                .map(directory -> directory.group(1))
                .filter(directory -> Files.isDirectory(Path.of(directory)))
                .forEach(logDirs::add);
    }

    /** Takes {@code CHECKOUT JOB...}, prints the report, and exits with 1 unless the run succeeded. */
    public static void main(String[] arguments) throws IOException {
        if (arguments.length < 2) {
            System.err.println("usage: TestReport CHECKOUT JOB..., got " + List.of(arguments));
            System.exit(2);
        }
        Set<Prerequisite> missing = new TreeSet<>();
        for (Prerequisite prerequisite : Prerequisite.values()) {
            if (prerequisite.isMissing()) {
                missing.add(prerequisite);
            }
        }
        TestReport report =
                new TestReport(Path.of(arguments[0]), Arrays.asList(arguments).subList(1, arguments.length), missing);
        System.out.print(report.text());
        System.exit(report.succeeded() ? 0 : 1);
    }

    boolean succeeded() {
        return failures.isEmpty() && unexpectedSkips == 0 && errors.isEmpty();
    }

    /** The report. Its last line is always {@code N passed, N failed, N skipped}. */
    String text() {
        List<String> slowest = classes.stream()
                .sorted(Comparator.comparingDouble(ClassTime::seconds).reversed())
                .limit(SLOWEST_CLASSES)
                .map(item -> String.format(Locale.ROOT, "%6.1f s  %s", item.seconds(), simpleName(item.name())))
                .toList();
        List<String> allErrors = new ArrayList<>(errors);
        if (unexpectedSkips > 0) {
            allErrors.add("Unexpected skips: " + unexpectedSkips
                    + ". See \"Skipped tests\" in docs/contributing/development.md.");
        }
        return section("Slowest classes", slowest)
                + section("Wall and CPU time", jobTimes)
                + section("Skipped", skips)
                + section("Failed", failures)
                + section("Logs and data of the failed tests' servers", List.copyOf(logDirs))
                + section("Errors", allErrors)
                + "\n" + passed + " passed, " + failures.size() + " failed, " + skips.size() + " skipped\n";
    }

    private static String section(String title, List<String> lines) {
        return lines.isEmpty()
                ? ""
                : "\n" + title + ":\n" + String.join("\n", lines).indent(2);
    }

    /** The directories of the Maven modules, which are at most two levels below the checkout. */
    private static List<Path> modules(Path home) throws IOException {
        try (Stream<Path> poms = Files.find(home, 3, (file, attributes) -> file.endsWith("pom.xml"))) {
            return poms.map(pom -> pom.resolveSibling("")).sorted().toList();
        }
    }

    private static List<Path> outputFiles(Path home, List<String> selection, String namePattern) throws IOException {
        List<Path> found = new ArrayList<>();
        for (String name : selection) {
            try (Stream<Path> files = Files.walk(home.resolve("target/tests").resolve(name))) {
                files.filter(file -> String.valueOf(file.getFileName()).matches(namePattern))
                        .sorted()
                        .forEach(found::add);
            }
        }
        return found;
    }

    /**
     * The qualified names of the selected test classes, according to their sources, because Maven silently omits a
     * class whose tags do not match. Records an error for each class, selected or not, that is not in exactly one
     * suite.
     */
    private Set<String> expectedClasses(Path home, List<String> selection) throws IOException {
        Map<String, String> sources = new TreeMap<>();
        for (Path module : modules(home)) {
            Path root = module.resolve("src/test/java");
            if (!Files.isDirectory(root)) {
                continue;
            }
            try (Stream<Path> files = Files.walk(root)) {
                for (Path file :
                        files.filter(item -> item.toString().endsWith(".java")).toList()) {
                    String name = root.relativize(file)
                            .toString()
                            .replaceFirst("\\.java$", "")
                            .replace('/', '.');
                    sources.put(name, read(file));
                }
            }
        }
        List<String> suites = SUITE.matcher(read(home.resolve("scripts/suites.txt")))
                .results()
                .map(MatchResult::group)
                .toList();
        Set<String> expected = new TreeSet<>();
        sources.forEach((name, source) -> {
            Matcher declaration = CLASS.matcher(source);
            boolean concrete = declaration.find() && declaration.group(1) == null;
            boolean unitTest = name.endsWith("Test");
            if (!concrete || !(unitTest || name.endsWith("IT"))) {
                return;
            }
            List<String> own = suites.stream()
                    .filter(suite -> suite.equals(UNIT) ? unitTest : !unitTest && hasTag(name, suite, sources))
                    .toList();
            if (own.size() != 1) {
                errors.add(simpleName(name) + " must have the @Tag of exactly one suite in scripts/suites.txt, but has "
                        + own + ".");
            }
            if (own.stream().anyMatch(selection::contains)
                    || gateAndCiJobs(name, sources).stream().anyMatch(selection::contains)) {
                expected.add(name);
            }
        });
        return expected;
    }

    /** The jobs outside the full tier that run tests of a class. It must agree with {@code run_job} in the script. */
    private static List<String> gateAndCiJobs(String className, Map<String, String> sources) {
        if (hasTag(className, "full-only", sources)) {
            return List.of();
        }
        boolean unitTest = className.endsWith("Test");
        String part = unitTest ? UNIT : hasTag(className, "engines", sources) ? "engines" : "system";
        List<String> tagged = Stream.of("gate", "ci")
                .filter(tag -> hasTag(className, tag, sources))
                .map(tag -> tag + "/" + part)
                .toList();
        return unitTest && tagged.isEmpty() ? List.of("gate/unit") : tagged;
    }

    /** True if the tag, of JUnit or ArchUnit, occurs in the class, or in a superclass in its package. */
    private static boolean hasTag(String className, String tag, Map<String, String> sources) {
        String source = sources.getOrDefault(className, "");
        if (source.contains("Tag(\"" + tag + "\")")) {
            return true;
        }
        Matcher declaration = CLASS.matcher(source);
        String superclass = declaration.find() ? declaration.group(2) : null;
        return superclass != null
                && hasTag(className.substring(0, className.lastIndexOf('.') + 1) + superclass, tag, sources);
    }

    private void addReport(Path file, Path displayPath) throws IOException {
        Element suite;
        try {
            suite = DocumentBuilderFactory.newInstance()
                    .newDocumentBuilder()
                    .parse(file.toFile())
                    .getDocumentElement();
        } catch (ParserConfigurationException | SAXException e) {
            errors.add(displayPath + " is not a valid report: " + e.getMessage());
            return;
        }
        String className = suite.getAttribute("name");
        classes.add(new ClassTime(className, Double.parseDouble(suite.getAttribute("time"))));
        List<Element> tests = children(suite, "testcase");
        if (tests.isEmpty()) {
            // Surefire records a failed assumption in @BeforeAll only as a suite without test cases.
            addSkip(
                    simpleName(className),
                    "the whole class was skipped without a reason; make assumptions in @BeforeEach");
        }
        for (Element test : tests) {
            String method = test.getAttribute("name");
            String name = simpleName(className) + (method.isEmpty() ? "" : "." + method);
            List<Element> failed = children(test, "failure");
            failed.addAll(children(test, "error"));
            List<Element> skipped = children(test, "skipped");
            if (!failed.isEmpty()) {
                failures.add(name + ": " + failureMessage(failed.get(0)) + "\n  " + displayPath);
            } else if (!skipped.isEmpty()) {
                addSkip(name, skipReason(skipped.get(0)));
            } else {
                passed++;
            }
        }
    }

    private void addSkip(String name, String reason) {
        boolean expected = missing.stream().anyMatch(item -> reason.startsWith("needs " + item.phrase));
        skips.add((expected ? "" : "UNEXPECTED ") + name + ": " + reason);
        unexpectedSkips += expected ? 0 : 1;
    }

    /** A disabled test has a message; a failed assumption has only its stack trace. */
    private static String skipReason(Element skipped) {
        if (skipped.hasAttribute("message")) {
            return skipped.getAttribute("message");
        }
        String firstLine = skipped.getTextContent().strip().lines().findFirst().orElse("no reason given");
        return firstLine.replaceFirst("^\\S+Exception: (Assumption failed: )?", "");
    }

    private static String failureMessage(Element failure) {
        String message = failure.getAttribute("message").strip().replaceAll("\\s+", " ");
        return message.isEmpty() ? failure.getAttribute("type") : truncate(message);
    }

    private static String truncate(String message) {
        return message.length() > MESSAGE_LENGTH ? message.substring(0, MESSAGE_LENGTH) + "..." : message;
    }

    private static List<Element> children(Element parent, String tag) {
        NodeList nodes = parent.getElementsByTagName(tag);
        List<Element> elements = new ArrayList<>();
        for (int i = 0; i < nodes.getLength(); i++) {
            elements.add((Element) nodes.item(i));
        }
        return elements;
    }

    private static String simpleName(String className) {
        return className.substring(className.lastIndexOf('.') + 1);
    }

    /** Replaces malformed bytes, which fuzz tests print. */
    private static String read(Path file) throws IOException {
        return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    }
}
