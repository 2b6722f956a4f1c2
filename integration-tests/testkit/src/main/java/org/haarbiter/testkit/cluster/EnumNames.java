package org.haarbiter.testkit.cluster;

import java.util.Arrays;
import java.util.Locale;
import java.util.stream.Collectors;
import picocli.CommandLine;

/** Parses enum constants from their lower-case command-line names. */
public final class EnumNames {
    private EnumNames() {}

    public static <E extends Enum<E>> E parse(Class<E> type, String name) {
        for (E constant : type.getEnumConstants()) {
            if (nameOf(constant).equals(name)) {
                return constant;
            }
        }
        throw new CommandLine.TypeConversionException("'" + name + "' (must be one of "
                + Arrays.stream(type.getEnumConstants()).map(EnumNames::nameOf).collect(Collectors.joining(", "))
                + ")");
    }

    /** The name of a constant on the command line, such as {@code power-loss}. */
    public static String nameOf(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
