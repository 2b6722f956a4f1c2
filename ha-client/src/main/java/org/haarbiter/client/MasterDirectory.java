package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides which masters belong to the application's cluster, and at which further addresses they are. Not thread-safe.
 *
 * <p>Invariant: while a master in {@code haMasters} has a quorum, the learned masters have no say in who is a member.
 * Otherwise one foreign master could bring along the peers that outvote the real ones.
 */
final class MasterDirectory {
    private static final System.Logger LOG = System.getLogger(MasterDirectory.class.getName());

    /** Each costs a thread. A cluster has at most five masters, and a few more while they are replaced. */
    private static final int MAX_LEARNED = 16;

    private final List<MasterStatus> configured;

    /** The configured addresses at which a master of {@link #cluster} has responded. */
    private final Set<MasterStatus> ownAddresses = new HashSet<>();

    /** The masters of other clusters that have been logged. */
    private final Set<MasterStatus> foreign = new HashSet<>();

    private @Nullable String cluster;
    private Map<String, Endpoint> roster = Map.of();

    MasterDirectory(List<MasterStatus> configured) {
        this.configured = configured;
    }

    /**
     * Sets {@link MasterStatus#isMember} for all masters.
     *
     * @param learned the masters at the addresses that the previous call has returned
     * @return the addresses to watch in addition to the configured ones
     */
    Set<Endpoint> update(Collection<MasterStatus> learned, long nowNanos) {
        List<MasterStatus> all = new ArrayList<>(configured);
        all.addAll(learned);
        selectCluster(all, nowNanos);
        if (!selectRoster(configured, nowNanos)) {
            selectRoster(learned, nowNanos);
        }
        foreign.retainAll(all);
        for (MasterStatus master : all) {
            master.setMember(isOwn(master) && (roster.isEmpty() || roster.containsKey(master.name())));
            if (cluster == null || !master.isConnected() || isOwn(master)) {
                foreign.remove(master);
            } else if (foreign.add(master)) {
                LOG.log(
                        Level.WARNING,
                        "The master at " + master.address + " is ignored, because it does not belong to the cluster '"
                                + cluster + "' of the other masters. Correct haMasters, and set haCluster.");
            }
        }
        Map<String, Endpoint> missing = new TreeMap<>(roster);
        for (MasterStatus master : configured) {
            missing.values().remove(master.address);
            if (isOwn(master)) {
                ownAddresses.add(master);
                missing.remove(master.name());
            }
        }
        Set<Endpoint> addresses = new HashSet<>();
        missing.values().stream().limit(MAX_LEARNED).forEach(addresses::add);
        return addresses;
    }

    private boolean isOwn(MasterStatus master) {
        MasterStatus.Identity identity = master.identity();
        return identity != null && master.isConnected() && identity.cluster.equals(cluster);
    }

    /** Follows the cluster with the most masters at the configured addresses. A master that is down still counts. */
    private void selectCluster(List<MasterStatus> all, long nowNanos) {
        boolean alive = all.stream().anyMatch(master -> isOwn(master) && master.isConfirmed(nowNanos));
        Map<String, Set<String>> votes = new TreeMap<>();
        Map<String, Long> listed = new TreeMap<>();
        int awaited = 0;
        for (MasterStatus master : configured) {
            MasterStatus.Identity identity = master.identity();
            if (identity == null) {
                awaited += !master.authenticated && master.isStarting(nowNanos) ? 1 : 0;
            } else if (!alive || !ownAddresses.contains(master) || identity.cluster.equals(cluster)) {
                // Another cluster that has taken over an address gets no vote for it while the own one works.
                votes.computeIfAbsent(identity.cluster, unused -> new HashSet<>())
                        .add(identity.name);
                listed.merge(identity.cluster, countConfigured(identity.roster.values()), Math::max);
            }
        }
        Function<String, Integer> count =
                name -> votes.getOrDefault(name, Set.of()).size();
        Comparator<String> rank = Comparator.comparing(count)
                .thenComparing(name -> name.equals(cluster))
                .thenComparing(name -> listed.getOrDefault(name, 0L));
        List<String> ranked = new ArrayList<>(votes.keySet());
        ranked.sort(rank.reversed());
        if (ranked.isEmpty() || ranked.get(0).equals(cluster)) {
            return;
        }
        String best = ranked.get(0);
        int lead = count.apply(best) - (ranked.size() > 1 ? count.apply(ranked.get(1)) : 0);
        if (lead > awaited || (awaited == 0 && rank.compare(best, ranked.get(1)) > 0)) {
            cluster = best;
            roster = Map.of();
            ownAddresses.clear();
        }
    }

    private long countConfigured(Collection<Endpoint> addresses) {
        return configured.stream()
                .filter(master -> addresses.contains(master.address))
                .count();
    }

    /** Takes the roster that most of these masters state. Returns false if none with a quorum states one. */
    private boolean selectRoster(Collection<MasterStatus> masters, long nowNanos) {
        Map<Map<String, Endpoint>, Set<String>> votes = new LinkedHashMap<>();
        for (MasterStatus master : masters) {
            MasterStatus.Identity identity = master.identity();
            if (identity != null && !identity.roster.isEmpty() && isOwn(master) && master.isConfirmed(nowNanos)) {
                votes.computeIfAbsent(identity.roster, unused -> new HashSet<>())
                        .add(identity.name);
            }
        }
        votes.forEach((stated, names) -> {
            if (names.size() > votes.getOrDefault(roster, Set.of()).size()) {
                roster = stated;
            }
        });
        return !votes.isEmpty();
    }
}
