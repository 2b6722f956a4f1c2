package org.haarbiter.common.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A mutation fuzzer for parsers of network input. It modifies, truncates, duplicates and splices valid messages, and
 * adds any input that produces a new outcome to the corpus. A failure prints the input, which should then be added to
 * the samples.
 *
 * <p>{@code -Dfuzz.inputs=N} sets the number of inputs per parser (default 20,000), and {@code -Dfuzz.seed=N} the seed
 * (default random).
 */
public final class Fuzz {
    /** Measured as thread CPU time, which excludes garbage collection, JIT compilation and machine load. */
    private static final long MAX_NANOS = 500_000_000;

    private static final int MAX_SAMPLES = 5_000;
    private static final int MAX_INPUT_BYTES = 64 << 10;
    private static final int[] INTERESTING_BYTES = {0, 1, 0x7f, 0x80, 0xc0, 0xfe, 0xff, '\r', '\n', '*', '$', '-', '9'};

    private static final Pattern VARIABLE_PARTS = Pattern.compile("'.*'|[^a-z ]+", Pattern.DOTALL);

    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    /** The parser under test. */
    public interface Reader {
        /**
         * Parses one input.
         *
         * @return "accepted", or the message with which the input was rejected
         * @throws Exception if the parser fails unexpectedly, which is a bug
         */
        String read(byte[] input) throws Exception;
    }

    private final Random random;
    private final List<byte[]> samples;

    private final Reader reader;
    private final long maxBytes;
    private long cpuNanos;
    private long allocatedBytes;

    private Fuzz(Random random, List<byte[]> samples, Reader reader, long maxBytes) {
        this.random = random;
        this.samples = new ArrayList<>(samples);
        this.reader = reader;
        this.maxBytes = maxBytes;
    }

    /**
     * Fuzzes a parser.
     *
     * @param name the parser's name in failure messages
     * @param samples valid messages, and inputs that triggered bugs in the past
     * @param maxBytes the memory that one input may allocate, in addition to 100 times its length
     */
    public static void run(String name, List<byte[]> samples, long maxBytes, Reader reader) {
        long seed = Long.getLong("fuzz.seed", System.nanoTime());
        int inputs = Integer.getInteger("fuzz.inputs", 20_000);
        Fuzz fuzz = new Fuzz(new Random(seed), samples, reader, maxBytes);
        Set<String> outcomes = new HashSet<>();
        int accepted = 0;
        // Warm up, so that class loading is not charged to an input.
        for (byte[] sample : samples) {
            fuzz.read(sample, () -> name + " reads a sample: " + HexFormat.of().formatHex(sample));
        }
        long startNanos = System.nanoTime();
        for (int i = 0; i < inputs; i++) {
            byte[] input = i < samples.size() ? samples.get(i) : fuzz.nextInput();
            int number = i;
            Supplier<String> description = () -> "reader " + name + ", seed " + seed + ", input " + number + " of "
                    + input.length + " bytes: " + HexFormat.of().formatHex(input, 0, Math.min(input.length, 2_000));
            String outcome = fuzz.read(input, description);
            // Retry an expensive input, because a pool may have grown or a class may have been loaded.
            for (int attempt = 0; fuzz.exceededBudget(input) != null; attempt++) {
                assertThat(attempt)
                        .as(() -> fuzz.exceededBudget(input) + ": " + description.get())
                        .isLessThan(3);
                outcome = fuzz.read(input, description);
            }
            accepted += outcome.equals("accepted") ? 1 : 0;
            if (outcomes.add(signature(outcome))) {
                fuzz.addSample(input);
            }
        }
        System.out.printf(
                "fuzz %s: %,d inputs, %,d accepted, %,d distinct errors, %.1f s, seed %d%n",
                name, inputs, accepted, outcomes.size(), (System.nanoTime() - startNanos) / 1e9, seed);
        assertThat(accepted).as("valid inputs").isPositive();
    }

    /** Parses the input and describes the budget that it exceeded; null if none. */
    private @Nullable String exceededBudget(byte[] input) {
        return cpuNanos > MAX_NANOS
                ? cpuNanos / 1_000_000 + " ms of CPU time"
                : allocatedBytes > maxBytes + 100L * input.length ? allocatedBytes + " bytes of memory" : null;
    }

    private String read(byte[] input, Supplier<String> description) {
        cpuNanos = THREADS.getCurrentThreadCpuTime();
        allocatedBytes = THREADS.getCurrentThreadAllocatedBytes();
        try {
            return reader.read(input);
        } catch (Exception | LinkageError | OutOfMemoryError | StackOverflowError e) {
            throw new AssertionError(description.get(), e);
        } finally {
            cpuNanos = THREADS.getCurrentThreadCpuTime() - cpuNanos;
            allocatedBytes = THREADS.getCurrentThreadAllocatedBytes() - allocatedBytes;
        }
    }

    /** The message without the values that it quotes. */
    private static String signature(String outcome) {
        String normalized = VARIABLE_PARTS.matcher(outcome).replaceAll("");
        return normalized.substring(0, Math.min(50, normalized.length()));
    }

    private void addSample(byte[] input) {
        if (samples.size() < MAX_SAMPLES) {
            samples.add(input);
        }
    }

    private byte[] nextInput() {
        byte[] input = randomSample().clone();
        for (int mutations = random.nextInt(5); mutations >= 0 && input.length > 0; mutations--) {
            input = mutate(input);
        }
        return input;
    }

    private byte[] randomSample() {
        return samples.get(random.nextInt(samples.size()));
    }

    private byte[] mutate(byte[] input) {
        int offset = random.nextInt(input.length);
        switch (random.nextInt(9)) {
            case 0 -> input[offset] ^= (byte) (1 << random.nextInt(8));
            case 1 -> input[offset] = (byte) random.nextInt();
            case 2 -> input[offset] = (byte) INTERESTING_BYTES[random.nextInt(INTERESTING_BYTES.length)];
            case 3 -> input[offset] += (byte) (random.nextInt(9) - 4);
            case 4 ->
                Arrays.fill(input, offset, Math.min(input.length, offset + 1 + random.nextInt(8)), (byte)
                        INTERESTING_BYTES[random.nextInt(INTERESTING_BYTES.length)]);
            case 5 -> {
                return Arrays.copyOf(input, offset);
            }
            case 6 -> {
                return concat(Arrays.copyOf(input, offset), new byte[] {(byte) random.nextInt()}, tail(input, offset));
            }
            case 7 -> {
                byte[] other = randomSample();
                return other.length == 0
                        ? input
                        : concat(Arrays.copyOf(input, offset), tail(other, random.nextInt(other.length)), new byte[0]);
            }
            default -> {
                int length = random.nextInt(input.length - offset + 1);
                return concat(
                        Arrays.copyOf(input, offset + length),
                        Arrays.copyOfRange(input, offset, offset + length),
                        tail(input, offset));
            }
        }
        return input;
    }

    private static byte[] tail(byte[] bytes, int offset) {
        return Arrays.copyOfRange(bytes, offset, bytes.length);
    }

    private static byte[] concat(byte[] first, byte[] second, byte[] third) {
        int length = Math.min(MAX_INPUT_BYTES, first.length + second.length + third.length);
        byte[] result = Arrays.copyOf(first, length);
        int end = Math.min(length, first.length);
        int secondLength = Math.min(second.length, length - end);
        System.arraycopy(second, 0, result, end, secondLength);
        System.arraycopy(third, 0, result, end + secondLength, Math.min(third.length, length - end - secondLength));
        return result;
    }
}
