package org.haarbiter.testkit.cluster;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.Arrays;
import java.util.Locale;

/** Summary statistics of one benchmark measurement across runs, in milliseconds. */
public record Distribution(
        @JsonProperty("min") double min,
        @JsonProperty("median") double median,
        @JsonProperty("p99") double p99,
        @JsonProperty("max") double max) {

    /**
     * Computes the statistics.
     *
     * @param values at least one measurement, in any order
     */
    public static Distribution of(double... values) {
        double[] sorted = values.clone();
        Arrays.sort(sorted);
        int middle = sorted.length / 2;
        double median = sorted.length % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
        // Nearest-rank 99th percentile.
        int rank = (int) Math.ceil(0.99 * sorted.length);
        return new Distribution(sorted[0], median, sorted[rank - 1], sorted[sorted.length - 1]);
    }

    /** Prints the statistics on one line. Use labels of equal width to align the columns. */
    public void print(String label) {
        System.out.printf(
                Locale.ROOT, "%s min %8.1f  median %8.1f  p99 %8.1f  max %8.1f ms%n", label, min, median, p99, max);
    }
}
