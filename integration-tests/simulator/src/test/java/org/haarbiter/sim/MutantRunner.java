package org.haarbiter.sim;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import javax.tools.ForwardingJavaFileManager;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileManager;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;
import org.jspecify.annotations.Nullable;

/**
 * Shows that the tests detect bugs. Each mutant is a small edit of the real sources, compiled in memory. It must
 * violate an invariant or liveness within its seed budget, or, if it has no seeds, change the output of a scenario
 * file. A search can take minutes, so the recorded seed or scenario is tried first. {@link #main} updates the records.
 */
public final class MutantRunner {
    private static final Pattern TOKEN = Pattern.compile("\\w+|\\S");
    private static final Path ROOT = root();
    private static final Path SEEDS_FILE =
            ROOT.resolve("integration-tests/simulator/src/test/resources/mutant-seeds.txt");
    private static final String MASTER = "ha-master/src/main/java/org/haarbiter/master/core/";
    private static final String AGENT = "ha-agent/src/main/java/org/haarbiter/agent/core/";
    private static final String ENGINE = "ha-agent/src/main/java/org/haarbiter/agent/engine/";
    private static final String MODEL = "ha-common/src/main/java/org/haarbiter/common/model/";
    private static final String SIM = "integration-tests/simulator/src/main/java/org/haarbiter/sim/";

    /**
     * A deliberately introduced bug.
     *
     * @param description what the bug is
     * @param file the source file to edit
     * @param edits pairs of a text that must occur exactly once and its replacement
     * @param firstSeed the first seed to try
     * @param step the distance between seeds
     * @param seeds the maximum number of seeds to try; 0 to try the scenario files of the mutated module instead
     * @param invariant the invariant that must be violated; null accepts any
     */
    record Mutant(
            String description,
            String file,
            List<String> edits,
            long firstSeed,
            int step,
            int seeds,
            @Nullable String invariant) {
        Mutant(String description, String file, List<String> edits, long firstSeed, int seeds) {
            this(description, file, edits, firstSeed, 1, seeds, null);
        }

        /** The tests that may catch this mutant: seeds, or the names of scenario files. */
        List<String> tests() throws IOException {
            if (seeds > 0) {
                return LongStream.range(0, seeds)
                        .mapToObj(i -> Long.toString(firstSeed + i * step))
                        .toList();
            }
            try (Stream<Path> files = Files.list(scenarios())) {
                return files.map(path -> String.valueOf(path.getFileName()))
                        .sorted()
                        .toList();
            }
        }

        Path module() {
            return ROOT.resolve(Path.of(file).getName(0));
        }

        Path scenarios() {
            return module().resolve("src/test/resources/scenarios");
        }
    }

    /** The outcome for one mutant. The test is a seed or a scenario's file name; null if none caught the mutant. */
    record Result(Mutant mutant, @Nullable String test, String failure, long millis) {
        @Override
        public String toString() {
            return test == null
                    ? "NOT CAUGHT: " + mutant.description()
                    : String.format("%10s, %6d ms: %s (%s)", test, millis, mutant.description(), failure);
        }
    }

    private MutantRunner() {}

    /** The checkout. Maven runs tests in this module's directory; {@link #main} may also run in the checkout itself. */
    private static Path root() {
        return Files.isDirectory(Path.of("ha-master")) ? Path.of("") : Path.of("..", "..");
    }

    static List<Mutant> all() {
        List<Mutant> all = new ArrayList<>(MutantCatalog.DEFAULTS);
        all.addAll(MutantCatalog.RARE);
        return all;
    }

    static String master(String name) {
        return MASTER + name + ".java";
    }

    static String agent(String name) {
        return AGENT + name + ".java";
    }

    static String engine(String name) {
        return ENGINE + name + ".java";
    }

    static String model(String name) {
        return MODEL + name + ".java";
    }

    static String sim(String name) {
        return SIM + name + ".java";
    }

    /** Runs the mutants on all cores, in list order. Without a search, each gets only its recorded test. */
    static List<Result> run(List<Mutant> mutants, boolean searches) throws IOException, InterruptedException {
        for (Mutant mutant : mutants) {
            // Report a mutant that no longer applies immediately, not after minutes.
            mutatedSource(mutant);
        }
        TreeMap<Integer, Result> results = new TreeMap<>();
        AtomicInteger next = new AtomicInteger();
        TreeMap<Integer, Throwable> failures = new TreeMap<>();
        Thread[] threads = new Thread[Runtime.getRuntime().availableProcessors()];
        for (int i = 0; i < threads.length; i++) {
            threads[i] = new Thread(() -> {
                for (int index = next.getAndIncrement(); index < mutants.size(); index = next.getAndIncrement()) {
                    try {
                        Result result = run(mutants.get(index), searches);
                        System.out.println(result);
                        synchronized (results) {
                            results.put(index, result);
                        }
                    } catch (IOException | ReflectiveOperationException | RuntimeException e) {
                        synchronized (results) {
                            failures.put(index, e);
                        }
                    }
                }
            });
            threads[i].start();
        }
        for (Thread thread : threads) {
            thread.join();
        }
        synchronized (results) {
            if (!failures.isEmpty()) {
                int index = failures.firstKey();
                throw new IllegalStateException(
                        "mutant '" + mutants.get(index).description() + "'", failures.get(index));
            }
            return List.copyOf(results.values());
        }
    }

    private static Result run(Mutant mutant, boolean searches) throws IOException, ReflectiveOperationException {
        long start = System.nanoTime();
        ClassLoader mutated = new MutantClassLoader(mutant.module(), compile(mutant.file(), mutatedSource(mutant)));
        List<String> tests = new ArrayList<>(searches ? mutant.tests() : List.of());
        String recorded = recordedTests().get(mutant.description());
        if (recorded != null) {
            tests.add(0, recorded);
        }
        for (String test : tests) {
            String failure = mutant.seeds() > 0
                    ? runSeed(mutant, mutated, Long.parseLong(test))
                    : runScenario(mutant, mutated, mutant.scenarios().resolve(test));
            if (failure != null) {
                return new Result(mutant, test, failure, millisSince(start));
            }
        }
        return new Result(mutant, null, "", millisSince(start));
    }

    /** The violation with which the seed catches the mutant; null if it does not. */
    private static @Nullable String runSeed(Mutant mutant, ClassLoader mutated, long seed)
            throws ReflectiveOperationException {
        Object result = mutated.loadClass(Simulation.class.getName())
                .getMethod("run", long.class)
                .invoke(null, seed);
        Object invariant = result.getClass().getMethod("invariant").invoke(result);
        boolean caught = invariant != null
                && (mutant.invariant() == null || invariant.equals(mutant.invariant()))
                // A seed that fails without the mutant too would catch every mutant.
                && Simulation.run(seed).invariant() == null;
        return caught ? String.valueOf(result.getClass().getMethod("message").invoke(result)) : null;
    }

    /** The first line of the scenario's output that the mutant changes; null if there is none. */
    private static @Nullable String runScenario(Mutant mutant, ClassLoader mutated, Path file)
            throws IOException, ReflectiveOperationException {
        String[] recorded = Files.readString(file).split("\n", -1);
        String[] actual = scenarioOutput(mutant, mutated, file);
        int line = Arrays.mismatch(recorded, actual);
        if (line < 0) {
            return null;
        }
        ClassLoader original = new MutantClassLoader(mutant.module(), new TreeMap<>());
        if (!Arrays.equals(recorded, scenarioOutput(mutant, original, file))) {
            throw new IllegalStateException(file + " fails without the mutant too");
        }
        return "line " + (line + 1) + ": " + actual[Math.min(line, actual.length - 1)].strip();
    }

    private static String[] scenarioOutput(Mutant mutant, ClassLoader loader, Path file)
            throws IOException, ReflectiveOperationException {
        Method run = loader.loadClass(
                        mutant.file().startsWith(MASTER)
                                ? "org.haarbiter.master.scenario.MasterScenario"
                                : "org.haarbiter.agent.scenario.AgentScenario")
                .getDeclaredMethod("run", String.class, String.class);
        run.setAccessible(true);
        try {
            return String.valueOf(run.invoke(null, file.toString(), Files.readString(file)))
                    .split("\n", -1);
        } catch (InvocationTargetException e) {
            // A mutant can make an input invalid, such as the commit of an entry that is no longer proposed.
            if (e.getCause() instanceof IllegalArgumentException invalid) {
                return new String[] {String.valueOf(invalid.getMessage())};
            }
            throw e;
        }
    }

    /** The recorded seeds and scenarios, by mutant description. */
    static TreeMap<String, String> recordedTests() throws IOException {
        TreeMap<String, String> tests = new TreeMap<>();
        for (String line : Files.readAllLines(SEEDS_FILE)) {
            String[] parts = line.split(" ", 2);
            tests.put(parts[1], parts[0]);
        }
        return tests;
    }

    /** Records the tests that caught these mutants, and keeps those of the other mutants in the catalog. */
    private static void recordTests(List<Result> results) throws IOException {
        TreeMap<String, String> tests = recordedTests();
        tests.keySet().retainAll(all().stream().map(Mutant::description).toList());
        for (Result result : results) {
            String test = result.test();
            if (test == null) {
                tests.remove(result.mutant().description());
            } else {
                tests.put(result.mutant().description(), test);
            }
        }
        List<String> lines = new ArrayList<>();
        tests.forEach((description, test) -> lines.add(test + " " + description));
        Files.write(SEEDS_FILE, lines);
    }

    /**
     * Compiles a mutant of the catalog, for a test that runs it on real servers.
     *
     * @return the class files of the mutated source file, by binary name
     */
    public static Map<String, byte[]> classesOf(String description) throws IOException {
        Mutant mutant = all().stream()
                .filter(candidate -> candidate.description().equals(description))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("MutantCatalog has no mutant '" + description + "'"));
        return compile(mutant.file(), mutatedSource(mutant));
    }

    /** As {@link #classesOf(String)}, for a replacement in a source file, which is relative to the checkout. */
    public static Map<String, byte[]> classesOf(String file, String original, String replacement) throws IOException {
        return compile(file, mutatedSource(file, List.of(original, replacement)));
    }

    /** The source file with the mutant applied. */
    static String mutatedSource(Mutant mutant) throws IOException {
        return mutatedSource(mutant.file(), mutant.edits());
    }

    private static String mutatedSource(String file, List<String> edits) throws IOException {
        String source = Files.readString(ROOT.resolve(file));
        for (int i = 0; i < edits.size(); i += 2) {
            String original = edits.get(i);
            List<MatchResult> matches =
                    ignoringWhitespace(original).matcher(source).results().toList();
            if (matches.size() != 1) {
                throw new IllegalStateException(file + ": '" + original + "' must occur once, found " + matches.size()
                        + ". Update the mutant.");
            }
            source = source.substring(0, matches.get(0).start())
                    + edits.get(i + 1)
                    + source.substring(matches.get(0).end());
        }
        return source;
    }

    /** Matches the tokens of a source fragment, so that reformatting the source does not invalidate a mutant. */
    private static Pattern ignoringWhitespace(String fragment) {
        return Pattern.compile(TOKEN.matcher(fragment)
                .results()
                .map(token -> Pattern.quote(token.group()))
                .collect(Collectors.joining("\\s*")));
    }

    private static long millisSince(long start) {
        return (System.nanoTime() - start) / 1_000_000;
    }

    private static TreeMap<String, byte[]> compile(String file, String source) throws IOException {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        TreeMap<String, ByteArrayOutputStream> classes = new TreeMap<>();
        JavaFileObject in = new SimpleJavaFileObject(URI.create("string:///" + file), JavaFileObject.Kind.SOURCE) {
            @Override
            public CharSequence getCharContent(boolean ignoreErrors) {
                return source;
            }
        };
        java.io.StringWriter diagnostics = new java.io.StringWriter();
        try (JavaFileManager standard = compiler.getStandardFileManager(null, null, null);
                JavaFileManager memory = new ForwardingJavaFileManager<>(standard) {
                    @Override
                    public JavaFileObject getJavaFileForOutput(
                            Location location, String name, JavaFileObject.Kind kind, javax.tools.FileObject sibling) {
                        return new SimpleJavaFileObject(URI.create("memory:///" + name), kind) {
                            @Override
                            public OutputStream openOutputStream() {
                                return classes.computeIfAbsent(name, n -> new ByteArrayOutputStream());
                            }
                        };
                    }
                }) {
            List<String> options = List.of("-nowarn", "-proc:none", "-cp", System.getProperty("java.class.path"));
            if (!compiler.getTask(diagnostics, memory, null, options, null, List.of(in))
                    .call()) {
                throw new IllegalStateException(file + " does not compile with the mutation: " + diagnostics);
            }
        }
        TreeMap<String, byte[]> bytes = new TreeMap<>();
        classes.forEach((name, out) -> bytes.put(name, out.toByteArray()));
        return bytes;
    }

    /** Reloads the cores and the simulator, with the mutated classes in place of the real ones. */
    private static final class MutantClassLoader extends ClassLoader {
        private final TreeMap<String, byte[]> mutatedClasses;

        /** The mutated module's tests, which include its scenario runner. No module publishes them as a jar. */
        private final Path testClasses;

        MutantClassLoader(Path module, TreeMap<String, byte[]> mutatedClasses) {
            super(MutantRunner.class.getClassLoader());
            this.mutatedClasses = mutatedClasses;
            this.testClasses = module.resolve("target/test-classes");
        }

        @Override
        protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            if (!name.startsWith("org.haarbiter.")) {
                return super.loadClass(name, resolve);
            }
            synchronized (getClassLoadingLock(name)) {
                Class<?> loaded = findLoadedClass(name);
                if (loaded != null) {
                    return loaded;
                }
                byte[] bytes = mutatedClasses.containsKey(name) ? mutatedClasses.get(name) : readOriginal(name);
                return defineClass(name, bytes, 0, bytes.length);
            }
        }

        private byte[] readOriginal(String name) throws ClassNotFoundException {
            String file = name.replace('.', '/') + ".class";
            try (InputStream in = getParent().getResourceAsStream(file)) {
                return in == null ? Files.readAllBytes(testClasses.resolve(file)) : in.readAllBytes();
            } catch (NoSuchFileException e) {
                throw new ClassNotFoundException(name, e);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    /**
     * Searches for a test that catches each mutant, records it, and exits with 1 if a mutant survives. Arguments select
     * the mutants whose description contains one of them. With {@code --recorded}, only the recorded tests run.
     */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        List<String> parts = new ArrayList<>(List.of(arguments));
        boolean searches = !parts.remove("--recorded");
        List<Mutant> mutants = all().stream()
                .filter(mutant -> parts.isEmpty() || parts.stream().anyMatch(mutant.description()::contains))
                .toList();
        List<Result> results = run(mutants, searches);
        if (searches) {
            recordTests(results);
        }
        long caught = results.stream().filter(result -> result.test() != null).count();
        System.out.println(caught + " of " + results.size() + " mutants were caught");
        System.exit(caught == results.size() ? 0 : 1);
    }
}
