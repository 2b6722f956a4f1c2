package org.haarbiter.sim;

import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.haarbiter.common.model.report.MemberReport;
import org.jspecify.annotations.Nullable;

/**
 * Falsifies the fields of reports. It finds them by reflection, so that a new field is covered without a change here.
 */
final class ReportForger {

    /** The paths of all fields of a report and of the records in it, such as {@code epochs.writableEpoch}. */
    private static final List<String> FIELDS = fieldsOf(MemberReport.class, "");

    private ReportForger() {}

    private static List<String> fieldsOf(Class<?> type, String prefix) {
        List<String> paths = new ArrayList<>();
        for (RecordComponent component : type.getRecordComponents()) {
            String path = prefix + component.getName();
            // The certificate proves these two.
            if (!path.equals("identity.group") && !path.equals("identity.member")) {
                paths.add(path);
            }
            if (component.getType().isRecord()) {
                paths.addAll(fieldsOf(component.getType(), path + "."));
            }
        }
        paths.remove("identity");
        return paths;
    }

    static String randomField(SeededRandom random) {
        return FIELDS.get(random.nextInt(FIELDS.size()));
    }

    /** The value of a field; null if it, or a record that contains it, is absent. */
    static @Nullable Object get(MemberReport report, String path) {
        Object value = report;
        for (String name : path.split("\\.", -1)) {
            value = value == null ? null : read(value, component(value, name));
        }
        return value;
    }

    /** A copy with one field replaced; the same report if a record that contains the field is absent. */
    static MemberReport with(MemberReport report, String path, @Nullable Object value) {
        return (MemberReport) replace(report, List.of(path.split("\\.", -1)), value);
    }

    /** A false value of the same type: a neighbour or an extreme of a number, or one of these texts. */
    static @Nullable Object falseValue(@Nullable Object value, List<String> texts, SeededRandom random) {
        return switch (value) {
            case Boolean flag -> !flag;
            case Long number -> new long[] {0, number + 1, number + 1_000, 1L << 53, Long.MAX_VALUE}[random.nextInt(5)];
            case Integer number -> new int[] {0, 1, number + 1, 10_000}[random.nextInt(4)];
            case Enum<?> constant -> {
                Object[] constants = constant.getDeclaringClass().getEnumConstants();
                yield constants[random.nextInt(constants.length)];
            }
            case String _ -> texts.get(random.nextInt(texts.size()));
            case null, default -> value;
        };
    }

    private static Object replace(Object owner, List<String> path, @Nullable Object value) {
        RecordComponent[] components = owner.getClass().getRecordComponents();
        @Nullable Object[] arguments = new Object[components.length];
        for (int i = 0; i < components.length; i++) {
            Object current = read(owner, components[i]);
            if (!components[i].getName().equals(path.get(0))) {
                arguments[i] = current;
            } else if (path.size() == 1) {
                arguments[i] = value;
            } else {
                arguments[i] = current == null ? null : replace(current, path.subList(1, path.size()), value);
            }
        }
        try {
            return owner.getClass()
                    .getConstructor(Arrays.stream(components)
                            .map(RecordComponent::getType)
                            .toArray(Class<?>[]::new))
                    .newInstance(arguments);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException("cannot set " + path + " to " + value, e);
        }
    }

    private static RecordComponent component(Object owner, String name) {
        return Arrays.stream(owner.getClass().getRecordComponents())
                .filter(component -> component.getName().equals(name))
                .findFirst()
                .orElseThrow();
    }

    private static @Nullable Object read(Object owner, RecordComponent component) {
        try {
            return component.getAccessor().invoke(owner);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException("cannot read " + component, e);
        }
    }
}
