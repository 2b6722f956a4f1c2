package org.haarbiter.dns.server;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Maps the configured region names to numbers. Immutable. */
final class RegionNames {

    /** The number that means no region. */
    static final int NONE = -1;

    private final List<String> names;
    private final Map<String, Integer> numbers = new HashMap<>();

    /** Numbers the regions in this order, from 0. */
    RegionNames(List<String> names) {
        this.names = List.copyOf(names);
        for (String name : this.names) {
            numbers.put(name, numbers.size());
        }
    }

    int size() {
        return names.size();
    }

    boolean contains(String name) {
        return numbers.containsKey(name);
    }

    /** The name of this region; empty for {@link #NONE}. */
    String name(int number) {
        return number == NONE ? "" : names.get(number);
    }

    /** The number of an existing region. */
    int number(String name) {
        Integer number = numbers.get(name);
        if (number == null) {
            throw new IllegalArgumentException("region: '" + name + "' (must be one of " + this + ")");
        }
        return number;
    }

    @Override
    public String toString() {
        return names.isEmpty() ? "none" : String.join(", ", names);
    }
}
