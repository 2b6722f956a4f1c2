package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;

/** Periodically asks systemd whether a stop of the server would run {@link BeforeStopMain} first. Thread-safe. */
final class BeforeStopCheck implements AutoCloseable {
    private static final int INTERVAL_SECONDS = 15;
    private static final String PREFIX = "A stop of the server or a reboot would cause a failover, not a switchover: ";

    /** Returns the output of {@code systemctl show}. */
    interface Systemd {
        String show(String properties, String units) throws IOException;
    }

    /** The unit stops and starts with the server, so a finding holds for one process of the server. */
    private record Finding(String instance, Problem problem) {}

    private final ScheduledExecutorService scheduler =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("before-stop-check"));
    private volatile @Nullable Finding finding;

    /**
     * Starts the checks.
     *
     * @param listenError why the agent has no socket; null if it has one
     */
    void start(
            String agentUnit,
            Path stateDirectory,
            @Nullable String listenError,
            Supplier<@Nullable MemberReport> server) {
        Future<?> _ = scheduler.scheduleWithFixedDelay(
                () -> {
                    MemberReport report = server.get();
                    if (report != null && report.state() == ServerState.RUNNING) {
                        Problem problem = check(agentUnit, stateDirectory, listenError);
                        finding = problem == null ? null : new Finding(report.instance(), problem);
                    }
                },
                1,
                INTERVAL_SECONDS,
                TimeUnit.SECONDS);
    }

    /** The problem of this process of the server; null if none is known. */
    @Nullable
    Problem problem(String instance) {
        Finding last = finding;
        return last != null && last.instance().equals(instance) ? last.problem() : null;
    }

    private static @Nullable Problem check(String agentUnit, Path stateDirectory, @Nullable String listenError) {
        try {
            String defect =
                    listenError != null ? listenError : findDefect(ServiceManager::show, agentUnit, stateDirectory);
            return defect == null
                    ? null
                    : Problem.warning(
                            ProblemCode.NO_SWITCHOVER_BEFORE_STOP,
                            PREFIX + defect + ".",
                            "Install and start the unit ha-before-stop-NAME, or run 'hactl switchover' before each stop.");
        } catch (IOException e) {
            return Problem.info(
                    ProblemCode.NO_SWITCHOVER_BEFORE_STOP,
                    "The agent cannot check whether a stop of the server switches over first: " + ErrorText.of(e) + ".",
                    "");
        }
    }

    /** Why no unit would reach this agent before the server stops; null if one would. */
    static @Nullable String findDefect(Systemd systemd, String agentUnit, Path stateDirectory) throws IOException {
        String defect = "no active unit ha-before-stop-* runs 'ha-agent before-stop " + stateDirectory + "'";
        for (String block : systemd.show("Id,ActiveState,Job,ExecStop,PartOf,After,User", "ha-before-stop-*")
                .split("\n\n", -1)) {
            Map<String, String> unit = new HashMap<>();
            block.lines()
                    .map(line -> line.split("=", 2))
                    .filter(pair -> pair.length == 2)
                    .forEach(pair -> unit.merge(pair[0], pair[1], String::concat));
            // It starts after the agent, so its job may still be waiting.
            if (!unit.getOrDefault("ExecStop", "").replace("/ ", " ").contains(" before-stop " + stateDirectory + " ")
                    || (!"active".equals(unit.get("ActiveState"))
                            && unit.getOrDefault("Job", "").isEmpty())) {
                continue;
            }
            String id = unit.get("Id");
            String server = unit.getOrDefault("PartOf", "");
            String user = unit.getOrDefault("User", "");
            if (server.isEmpty()
                    || server.contains(" ")
                    || systemd.show("ActiveState", server).contains("=inactive")) {
                defect = "PartOf of " + id + " is '" + server + "' (must be the server's unit)";
            } else if (!List.of(unit.getOrDefault("After", "").split(" ", -1))
                    .containsAll(List.of(server, agentUnit))) {
                defect = "After of " + id + " must include " + server + " and " + agentUnit;
            } else if (!List.of(
                            "",
                            "root",
                            "0",
                            System.getProperty("user.name"),
                            String.valueOf(ServerProcess.effectiveUid()))
                    .contains(user)) {
                defect = "User of " + id + " is " + user + " (must be the agent's)";
            } else {
                return null;
            }
        }
        return defect;
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}
