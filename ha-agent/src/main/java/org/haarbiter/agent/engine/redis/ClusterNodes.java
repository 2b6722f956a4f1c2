package org.haarbiter.agent.engine.redis;

import java.util.List;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.model.report.ShardStatus;
import org.jspecify.annotations.Nullable;

/** Parses the response to {@code CLUSTER NODES}, and {@code nodes.conf}, which has the same format. Stateless. */
final class ClusterNodes {
    private static final int FLAGS = 2;
    private static final int PRIMARY = 3;
    private static final int CONFIG_EPOCH = 6;
    private static final int FIRST_SLOT = 8;

    /** An open slot: {@code [SLOT->-ID]} on the source, {@code [SLOT-<-ID]} on the target. */
    private static final Pattern OPEN_SLOT = Pattern.compile("\\[(\\d{1,5})-[<>]-(\\w{1,40})]");

    /**
     * What a node lists for itself.
     *
     * @param slots its slots, ranges and open slots
     */
    record OwnSlots(String id, List<String> slots) {
        /** The numbers of the open slots. */
        List<String> open() {
            return openSlots(1).toList();
        }

        /** See {@link ShardStatus.OpenSlots#peers}. */
        List<String> peers() {
            return openSlots(2)
                    .distinct()
                    .limit(ShardStatus.OpenSlots.MAX_PEERS)
                    .toList();
        }

        private Stream<String> openSlots(int group) {
            return slots.stream()
                    .map(OPEN_SLOT::matcher)
                    .filter(Matcher::matches)
                    .map(slot -> slot.group(group));
        }
    }

    private ClusterNodes() {}

    /** The slots of the node itself; null if the text does not list it. */
    static @Nullable OwnSlots ownSlots(String text) {
        return text.lines()
                .filter(line -> line.contains("myself"))
                .map(ClusterNodes::fields)
                .filter(fields -> fields.size() >= FIRST_SLOT && hasFlag(fields, "myself"))
                .map(ClusterNodes::slotsOf)
                .findFirst()
                .orElse(null);
    }

    private static OwnSlots slotsOf(List<String> fields) {
        return new OwnSlots(fields.get(0), fields.subList(FIRST_SLOT, fields.size()));
    }

    private static List<String> fields(String line) {
        return List.of(line.strip().split(" ", -1));
    }

    /** The status of the node that has responded; null if the response does not list it. */
    static @Nullable ShardStatus parse(String text, long nodeTimeoutMillis, boolean persistent) {
        TreeSet<String> failed = new TreeSet<>();
        TreeSet<String> ids = new TreeSet<>();
        int primaries = 0;
        List<String> own = null;
        for (String line : text.lines().toList()) {
            List<String> fields = fields(line);
            // A node has a temporary ID during its handshake.
            if (fields.size() < FIRST_SLOT || hasFlag(fields, "handshake")) {
                continue;
            }
            ids.add(fields.get(0));
            if (hasFlag(fields, "fail")) {
                failed.add(fields.get(0));
            }
            primaries += servesSlots(fields) ? 1 : 0;
            own = hasFlag(fields, "myself") ? fields : own;
        }
        if (own == null) {
            return null;
        }
        String primary = own.get(hasFlag(own, "slave") ? PRIMARY : 0);
        return new ShardStatus(
                ids.first(),
                primaries,
                Long.parseLong(own.get(CONFIG_EPOCH)),
                servesSlots(own),
                new ShardStatus.OpenSlots(slotsOf(own).peers(), false),
                new ShardStatus.Primary(primary, failed.contains(primary), nodeTimeoutMillis),
                persistent);
    }

    private static boolean hasFlag(List<String> fields, String flag) {
        return List.of(fields.get(FLAGS).split(",", -1)).contains(flag);
    }

    private static boolean servesSlots(List<String> fields) {
        return hasFlag(fields, "master") && fields.stream().skip(FIRST_SLOT).anyMatch(slots -> !isMigration(slots));
    }

    private static boolean isMigration(String slots) {
        return slots.startsWith("[");
    }
}
