package org.haarbiter.agent.engine.redis;

import java.util.List;
import java.util.TreeSet;
import org.haarbiter.common.model.ShardStatus;
import org.jspecify.annotations.Nullable;

/** Parses the response to {@code CLUSTER NODES}. Stateless. */
final class ClusterNodes {
    private static final int FLAGS = 2;
    private static final int CONFIG_EPOCH = 6;
    private static final int FIRST_SLOT = 8;

    private ClusterNodes() {}

    /**
     * The status of the node that has responded; null if the response does not list it.
     *
     * @param currentEpoch {@code cluster_current_epoch} of {@code CLUSTER INFO}
     */
    static @Nullable ShardStatus parse(String text, long currentEpoch) {
        TreeSet<String> ids = new TreeSet<>();
        int primaries = 0;
        boolean automaticFailover = false;
        List<String> own = null;
        for (String line : text.lines().toList()) {
            List<String> fields = List.of(line.strip().split(" ", -1));
            // A node has a temporary ID during its handshake.
            if (fields.size() < FIRST_SLOT || hasFlag(fields, "handshake")) {
                continue;
            }
            ids.add(fields.get(0));
            primaries += servesSlots(fields) ? 1 : 0;
            automaticFailover |= (servesSlots(fields) || hasFlag(fields, "slave")) && !hasFlag(fields, "nofailover");
            own = hasFlag(fields, "myself") ? fields : own;
        }
        return own == null
                ? null
                : new ShardStatus(
                        ids.first(),
                        primaries,
                        Long.parseLong(own.get(CONFIG_EPOCH)),
                        servesSlots(own),
                        own.stream().skip(FIRST_SLOT).anyMatch(ClusterNodes::isMigration),
                        currentEpoch,
                        automaticFailover);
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
