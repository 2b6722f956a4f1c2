package org.haarbiter.sim;

import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.haarbiter.master.core.state.policy.Durability;
import org.jspecify.annotations.Nullable;

/** Every write of a group that a client saw succeed, oldest first. Each is guaranteed, or has an {@link Exemption}. */
final class WriteLedger {
    /** One acknowledged write. */
    static final class Write {
        final long transaction;
        final SimServer server;

        /** When the client saw the write succeed, and the group's policy at that time. */
        final long nanos;

        final Durability durability;

        /** What completed the commit in place of the members' acks; null if nothing did. */
        final @Nullable Exemption bypass;

        final Set<Exemption> exemptions = EnumSet.noneOf(Exemption.class);

        /** The exemptions that still depend on whether the masters detect their cause in time. */
        final Set<Exemption> undecided = EnumSet.noneOf(Exemption.class);

        /** True from a write of the latest primary until the next switch, whose claim must cover the write. */
        boolean inCurrentTerm;

        /** True once a server has become writable without this write. */
        boolean lost;

        private Write(long transaction, SimServer server, long nanos, @Nullable Exemption bypass) {
            this.transaction = transaction;
            this.server = server;
            this.nanos = nanos;
            this.durability = server.group.policy().durability();
            this.bypass = bypass;
        }

        boolean isGuaranteed() {
            return !lost && exemptions.isEmpty();
        }

        boolean isOn(SimServer holder) {
            return holder.contains(transaction);
        }

        boolean isOnNoServer() {
            return server.group.servers.stream().noneMatch(this::isOn);
        }

        /** Settles an undecided exemption. The write loses the exemption if the masters have detected its cause. */
        void decide(Exemption exemption, boolean detected) {
            undecided.remove(exemption);
            if (detected) {
                exemptions.remove(exemption);
            }
        }

        @Override
        public String toString() {
            return SimServer.format(transaction);
        }
    }

    private final Map<Long, Write> writes = new LinkedHashMap<>();

    /** Records a write, without any exemption yet. */
    Write add(long transaction, SimServer server, long nanos, @Nullable Exemption bypass) {
        Write write = new Write(transaction, server, nanos, bypass);
        writes.put(transaction, write);
        return write;
    }

    /** True if a client has seen this transaction succeed, and no switch has lost it. */
    boolean contains(long transaction) {
        Write write = writes.get(transaction);
        return write != null && !write.lost;
    }

    /** The matching writes, whether lost or not. */
    List<Write> matching(Predicate<Write> matches) {
        return writes.values().stream().filter(matches).toList();
    }

    /** The writes that the server lacks, and that no earlier switch has lost. */
    List<Write> missingFrom(SimServer server) {
        return matching(write -> !write.lost && !write.isOn(server));
    }

    List<Write> undecided(Exemption exemption) {
        return matching(write -> write.undecided.contains(exemption));
    }

    void exempt(Predicate<Write> matches, Exemption exemption) {
        matching(matches).forEach(write -> write.exemptions.add(exemption));
    }
}
