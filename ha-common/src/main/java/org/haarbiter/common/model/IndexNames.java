package org.haarbiter.common.model;

import java.util.Comparator;
import java.util.regex.Pattern;

/**
 * The names of the Elasticsearch indices behind an alias. Agents and stream consumers must agree on which is the
 * newest.
 */
public final class IndexNames {
    /** Orders index names as rollovers create them: a rollover of {@code orders-1} creates {@code orders-000002}. */
    public static final Comparator<String> OLDEST_FIRST = Comparator.comparing(IndexNames::sortKey);

    /** What ILM and ISM add to a name when they shrink an index or mount its snapshot. */
    private static final Pattern LIFECYCLE_AFFIX = Pattern.compile("^(partial-|restored-|shrink-.{4}-)+|_shrunken$");

    private static final Pattern NUMBER = Pattern.compile("[0-9]+");

    /** The longest index name that Elasticsearch accepts, in bytes. */
    private static final int MAX_NAME_BYTES = 255;

    private IndexNames() {}

    /**
     * The name under which the index was written. Each cluster's lifecycle management renames it at another time, and
     * differently.
     */
    public static String original(String index) {
        return LIFECYCLE_AFFIX.matcher(index).replaceAll("");
    }

    private static String sortKey(String index) {
        return NUMBER.matcher(original(index))
                .replaceAll(number ->
                        "0".repeat(Math.max(0, MAX_NAME_BYTES - number.group().length())) + number.group());
    }
}
