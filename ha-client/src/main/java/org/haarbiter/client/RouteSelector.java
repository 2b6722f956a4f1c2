package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Selects one group's route among the masters' reports. Not thread-safe. Times are values of {@link System#nanoTime}.
 *
 * <p>Invariant: a route is current only while a member of the cluster that has a quorum reports it, and no other route
 * has more such masters. A master has one vote, at however many addresses it is reached.
 *
 * <p>A switch must not wait for a majority, because the leader announces it first. So a master that has reported the
 * selected route may replace it with a later one. The other masters support that change until they have had the time to
 * repeat it. If they do not, that master loses this right for a while, or an impostor could use it again and again.
 */
final class RouteSelector {
    private static final System.Logger LOG = System.getLogger(RouteSelector.class.getName());

    /** A follower repeats a change within 200 ms. One that still differs at a quorum check this much later dissents. */
    private static final long LAG_NANOS = TimeUnit.MILLISECONDS.toNanos(1_500);

    /** How a master's reports on its current connection relate to the selected route. */
    private enum Standing {
        /** It has not reported the selected route yet. */
        NEW,
        /** It has reported a route that was selected, and only later ones since. */
        IN_STEP,
        /** It has been outvoted, has gone back, or has not repeated a change. */
        OUT_OF_STEP
    }

    private static final class Report {
        /** Null if the group is not managed. */
        final @Nullable PrimaryRoute route;

        final long receivedNanos;
        Standing standing;

        /** Since when the master could have reported the selected route. */
        long behindSinceNanos;

        /** True for a change, which took a quorum to commit, even if the master's last quorum check has failed. */
        boolean committed;

        boolean logged;

        Report(@Nullable PrimaryRoute route, long receivedNanos, Standing standing, long behindSinceNanos) {
            this.route = route;
            this.receivedNanos = receivedNanos;
            this.standing = standing;
            this.behindSinceNanos = behindSinceNanos;
        }
    }

    private final String group;
    private final Collection<MasterStatus> masters;
    private final Map<MasterStatus, Report> reports = new LinkedHashMap<>();
    private boolean decided;
    private @Nullable PrimaryRoute selected;
    private long selectedNanos;

    /** The master that has replaced the previous route on its own; null if a vote has. */
    private @Nullable MasterStatus announcer;

    /**
     * Starts without reports.
     *
     * @param masters a live view of the watched masters
     */
    RouteSelector(String group, Collection<MasterStatus> masters) {
        this.group = group;
        this.masters = masters;
    }

    /** Handles a master's message. The route is null if the group is not managed. */
    void onRoute(MasterStatus master, @Nullable PrimaryRoute route, long nowNanos) {
        Report previous = reports.get(master);
        if (previous == null) {
            reports.put(master, new Report(route, nowNanos, Standing.NEW, selectedNanos));
        } else if (!Objects.equals(previous.route, route)) {
            Standing standing = isBefore(route, previous.route) || master.isDistrusted(nowNanos)
                    ? Standing.OUT_OF_STEP
                    : previous.standing;
            Report report = new Report(route, nowNanos, standing, nowNanos);
            reports.put(master, report);
            report.committed = standing == Standing.IN_STEP && master.hadQuorum() && master.isMember();
            if (report.committed && (agrees(previous) || isBefore(selected, route))) {
                select(route, master, nowNanos);
            }
        }
        reconsider(nowNanos);
    }

    /** The master vouches for no route until its next report. */
    void withdraw(MasterStatus master, long nowNanos) {
        reports.remove(master);
        reconsider(nowNanos);
    }

    /** Counts the votes. Call it after each change of a {@link MasterStatus}. */
    void reconsider(long nowNanos) {
        Set<String> supporters = new HashSet<>();
        Map<@Nullable PrimaryRoute, Set<String>> rivals = new LinkedHashMap<>();
        reports.forEach((master, report) -> {
            if (agrees(report)) {
                report.standing = Standing.IN_STEP;
            }
            if (!votes(master, report, nowNanos)) {
                // When it rejoins a quorum, its confirmation may arrive before the routes that it has missed.
                report.behindSinceNanos = nowNanos;
            } else if (!agrees(report) && !isCatchingUp(master, report)) {
                report.standing = report.standing == Standing.NEW ? Standing.NEW : Standing.OUT_OF_STEP;
                rivals.computeIfAbsent(report.route, unused -> new TreeSet<>()).add(master.name());
            } else if (report.standing == Standing.IN_STEP) {
                supporters.add(master.name());
            }
        });
        if (rivals.isEmpty()) {
            return;
        }
        PrimaryRoute best = null;
        int most = 0;
        int second = supporters.size();
        for (Map.Entry<@Nullable PrimaryRoute, Set<String>> rival : rivals.entrySet()) {
            int count = rival.getValue().size();
            second = Math.max(second, Math.min(most, count));
            if (count > most || (count == most && isBefore(best, rival.getKey()))) {
                best = rival.getKey();
                most = count;
            }
        }
        if (most > second + awaitedVotes(nowNanos) || (most == second && winsTie(best))) {
            overrule(best, rivals.getOrDefault(best, Set.of()), !supporters.isEmpty(), nowNanos);
        } else if (decided || most == second) {
            logDissent(nowNanos);
        }
    }

    private boolean agrees(Report report) {
        return decided && Objects.equals(report.route, selected);
    }

    private static boolean votes(MasterStatus master, Report report, long nowNanos) {
        return master.isMember()
                && (master.isConfirmed(nowNanos)
                        || (report.committed && nowNanos - report.receivedNanos < MasterStatus.CONFIRMATION_NANOS));
    }

    private boolean isCatchingUp(MasterStatus master, Report report) {
        return (report.standing == Standing.IN_STEP
                        || (report.standing == Standing.NEW && isBefore(report.route, selected)))
                && !master.isConfirmedAfter(report.behindSinceNanos + LAG_NANOS);
    }

    /** Without authentication, the first response may be a foreign master's, so it waits for the others. */
    private long awaitedVotes(long nowNanos) {
        return decided
                ? 0
                : masters.stream()
                        .filter(master -> !master.authenticated && !reports.containsKey(master))
                        .filter(master ->
                                master.isStarting(nowNanos) || (master.isMember() && master.isConfirmed(nowNanos)))
                        .count();
    }

    /** A master that has just been reached may know of a switch that one which is cut off has missed. */
    private boolean winsTie(@Nullable PrimaryRoute route) {
        return (!decided || isBefore(selected, route))
                && reports.entrySet().stream()
                        .anyMatch(report -> report.getKey().authenticated
                                && report.getValue().standing == Standing.NEW
                                && Objects.equals(report.getValue().route, route));
    }

    private void overrule(@Nullable PrimaryRoute route, Set<String> names, boolean contested, long nowNanos) {
        if (decided && (contested || isBefore(route, selected))) {
            LOG.log(
                    Level.WARNING,
                    "Group " + group + ": the masters " + names + " report that " + describe(route)
                            + ". That replaces the earlier report that " + describe(selected)
                            + ", which fewer masters with a quorum support.");
        }
        select(route, null, nowNanos);
        for (Report report : reports.values()) {
            if (agrees(report)) {
                report.standing = Standing.IN_STEP;
            } else if (report.standing == Standing.IN_STEP) {
                report.standing = Standing.OUT_OF_STEP;
            }
        }
    }

    /** True if the route is what the other masters have reported all along, and none has repeated the selected one. */
    private boolean undoesAnnouncement(@Nullable PrimaryRoute route, long nowNanos) {
        boolean kept = false;
        for (Map.Entry<MasterStatus, Report> entry : reports.entrySet()) {
            Report report = entry.getValue();
            if (!entry.getKey().equals(announcer) && votes(entry.getKey(), report, nowNanos)) {
                if (agrees(report)) {
                    return false;
                }
                kept |= Objects.equals(report.route, route) && report.receivedNanos - selectedNanos <= 0;
            }
        }
        return kept;
    }

    private void select(@Nullable PrimaryRoute route, @Nullable MasterStatus by, long nowNanos) {
        if (announcer != null && undoesAnnouncement(route, nowNanos)) {
            announcer.distrust(nowNanos);
        }
        announcer = by;
        for (Report report : reports.values()) {
            if (agrees(report)) {
                report.behindSinceNanos = nowNanos;
            }
        }
        if (route == null) {
            LOG.log(Level.WARNING, "The masters manage no SQL group " + group + ", so the URL's host is used.");
        } else if (selected == null || !selected.toString().equals(route.toString())) {
            LOG.log(Level.INFO, "Group " + group + ": " + route + ".");
        }
        decided = true;
        selected = route;
        selectedNanos = nowNanos;
    }

    private void logDissent(long nowNanos) {
        reports.forEach((master, report) -> {
            if (!report.logged && votes(master, report, nowNanos) && !agrees(report) && !isCatchingUp(master, report)) {
                report.logged = true;
                LOG.log(
                        Level.WARNING,
                        "Group " + group + ": the master at " + master.address + " reports that "
                                + describe(report.route)
                                + ". That is ignored, because as many or more masters disagree."
                                + " Check haMasters and 'hactl master list'.");
            }
        });
    }

    private static String describe(@Nullable PrimaryRoute route) {
        return route == null ? "the group is not managed" : route.toString();
    }

    private static boolean isBefore(@Nullable PrimaryRoute first, @Nullable PrimaryRoute second) {
        return first != null && second != null && first.isBefore(second);
    }

    /**
     * The route that was selected last, even if no master vouches for it now; null if there is none, or the group is
     * not managed. It is another object after each change, and may have a lower epoch than before.
     */
    @Nullable
    PrimaryRoute selected() {
        return selected;
    }

    /** The {@link #selected} route if a master with a quorum reports it; otherwise null. */
    @Nullable
    PrimaryRoute current(long nowNanos) {
        for (Map.Entry<MasterStatus, Report> report : reports.entrySet()) {
            if (agrees(report.getValue()) && votes(report.getKey(), report.getValue(), nowNanos)) {
                return selected;
            }
        }
        return null;
    }

    /** True once the masters have reported a route, or that they do not manage the group. */
    boolean isDecided() {
        return decided;
    }
}
