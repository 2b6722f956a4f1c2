package org.haarbiter.sim;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.tools.ForwardingJavaFileManager;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileManager;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;
import org.jspecify.annotations.Nullable;

/**
 * Shows that the simulator detects bugs. Each mutant is a small edit of the real sources, compiled in memory, and must
 * violate an invariant or liveness within its seed budget. A search can take minutes, so the recorded seed is tried
 * first. {@link #main} updates the recorded seeds.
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
     * @param seeds the maximum number of seeds to try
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

        /** The same mutant, run with its recorded seed only. */
        Mutant withoutSearch() {
            return new Mutant(description, file, edits, firstSeed, step, 0, invariant);
        }
    }

    /** The outcome for one mutant. The invariant and the message are null if no seed caught it. */
    record Result(
            Mutant mutant,
            long seed,
            @Nullable String invariant,
            @Nullable String message,
            long millis) {

        @Override
        public String toString() {
            return invariant == null
                    ? "NOT FOUND by its recorded seed or " + mutant.seeds() + " others: " + mutant.description()
                    : String.format("seed %5d, %6d ms: %s (%s)", seed, millis, mutant.description(), message);
        }
    }

    private MutantRunner() {}

    /** The checkout. Maven runs tests in this module's directory; {@link #main} may also run in the checkout itself. */
    private static Path root() {
        return Files.isDirectory(Path.of("ha-master")) ? Path.of("") : Path.of("..", "..");
    }

    /** The mutants that the simulator catches within minutes. */
    static List<Mutant> defaults() {
        return MutantCatalog.DEFAULTS;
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

    /** Runs the mutants on all cores, in list order. */
    static List<Result> search(List<Mutant> mutants) throws IOException, InterruptedException {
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
                        Result result = search(mutants.get(index));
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

    private static Result search(Mutant mutant) throws IOException, ReflectiveOperationException {
        long start = System.nanoTime();
        String source = mutatedSource(mutant);
        Class<?> simulation =
                new MutantClassLoader(compile(mutant.file(), source)).loadClass("org.haarbiter.sim.Simulation");
        java.lang.reflect.Method run = simulation.getMethod("run", long.class);
        Long recordedSeed = recordedSeeds().get(mutant.description());
        for (long index = recordedSeed == null ? 0 : -1; index < mutant.seeds(); index++) {
            long seed = recordedSeed != null && index < 0 ? recordedSeed : mutant.firstSeed() + index * mutant.step();
            Object result = run.invoke(null, seed);
            Object invariant = result.getClass().getMethod("invariant").invoke(result);
            if (invariant != null
                    && (mutant.invariant() == null || invariant.equals(mutant.invariant()))
                    // A seed that fails without the mutant too would catch every mutant.
                    && Simulation.run(seed).invariant() == null) {
                Object message = result.getClass().getMethod("message").invoke(result);
                return new Result(mutant, seed, invariant.toString(), String.valueOf(message), millisSince(start));
            }
        }
        return new Result(mutant, -1, null, null, millisSince(start));
    }

    /** The recorded seeds, by mutant description. */
    private static TreeMap<String, Long> recordedSeeds() throws IOException {
        TreeMap<String, Long> seeds = new TreeMap<>();
        for (String line : Files.readAllLines(SEEDS_FILE)) {
            String[] parts = line.split(" ", 2);
            seeds.put(parts[1], Long.valueOf(parts[0]));
        }
        return seeds;
    }

    /** Records the seeds that caught these mutants, and keeps the seeds of the other mutants in the catalog. */
    static void recordSeeds(List<Result> results) throws IOException {
        TreeMap<String, Long> seeds = recordedSeeds();
        seeds.keySet().retainAll(all().stream().map(Mutant::description).toList());
        for (Result result : results) {
            if (result.invariant() == null) {
                seeds.remove(result.mutant().description());
            } else {
                seeds.put(result.mutant().description(), result.seed());
            }
        }
        List<String> lines = new ArrayList<>();
        seeds.forEach((description, seed) -> lines.add(seed + " " + description));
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

        MutantClassLoader(TreeMap<String, byte[]> mutatedClasses) {
            super(MutantRunner.class.getClassLoader());
            this.mutatedClasses = mutatedClasses;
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
            try (InputStream in = getParent().getResourceAsStream(name.replace('.', '/') + ".class")) {
                if (in == null) {
                    throw new ClassNotFoundException(name);
                }
                return in.readAllBytes();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    /**
     * Searches for a seed that catches each mutant, and records it. Arguments select the mutants whose description
     * contains one of them. {@code --recorded} instead runs each mutant that has a recorded seed with that seed only,
     * and exits with 1 if one survives.
     */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        if (List.of(arguments).equals(List.of("--recorded"))) {
            TreeMap<String, Long> recorded = recordedSeeds();
            List<Result> results = search(all().stream()
                    .filter(mutant -> recorded.containsKey(mutant.description()))
                    .map(Mutant::withoutSearch)
                    .toList());
            long caught = results.stream().filter(f -> f.invariant() != null).count();
            System.out.println(caught + " of " + results.size() + " mutants with a recorded seed were caught");
            System.exit(caught == results.size() ? 0 : 1);
        }
        List<Mutant> mutants = arguments.length == 0
                ? all()
                : all().stream()
                        .filter(b -> java.util.Arrays.stream(arguments)
                                .anyMatch(a -> b.description().contains(a)))
                        .toList();
        recordSeeds(search(mutants));
    }
}
