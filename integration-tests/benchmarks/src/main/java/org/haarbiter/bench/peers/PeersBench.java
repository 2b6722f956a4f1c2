package org.haarbiter.bench.peers;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.Fault;
import org.haarbiter.testkit.cluster.FaultAndReturnRun;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Runs the arbiter and its peers through {@link FaultAndReturnRun}, with new processes for each run. Progress goes to standard error. */
@Command(name = "scripts/bench.sh peers", mixinStandardHelpOptions = true)
public final class PeersBench implements Callable<Integer> {
    private static final List<Fault> INJECTED = Arrays.stream(Fault.values())
            .filter(fault -> fault != Fault.SWITCHOVER)
            .toList();

    /** The names of the faults, in the order of the columns. */
    static final List<String> FAULTS = INJECTED.stream().map(Fault::label).toList();

    /** Tuned settings count as stable only if this many short pauses of the primary cause no failover. */
    private static final int PAUSES = 3;

    @Option(names = "--peer", split = ",", paramLabel = "NAME", description = "default: all")
    private List<String> names = List.of();

    @Option(names = "--engine", split = ",", paramLabel = "NAME", description = "mysql or redis (default: both)")
    private List<String> engines = List.of();

    @Option(
            names = "--settings",
            split = ",",
            paramLabel = "NAME",
            description = "defaults, tuned or tuned-min-replicas (default: all)")
    private List<String> settings = List.of();

    @Option(names = "--fault", split = ",", paramLabel = "NAME", description = "default: all")
    private List<String> faults = List.of();

    @Option(names = "--runs", paramLabel = "N", description = "runs for each row and fault (default: 1)")
    private int runs = 1;

    @Option(names = "--orchestrator", paramLabel = "PATH", description = "the orchestrator program")
    private @Nullable Path orchestrator;

    @Option(names = "--results", paramLabel = "FILE", description = "add the results to those in this JSON file")
    private @Nullable Path resultsFile;

    @Option(names = "--report-only", description = "measure nothing; report what --results holds")
    private boolean reportOnly;

    @Option(names = "--chart", paramLabel = "FILE", description = "write the chart to this SVG file")
    private @Nullable Path chartFile;

    @Option(names = "--page", paramLabel = "FILE", description = "replace the table in this Markdown page")
    private @Nullable Path page;

    @Option(names = "--json", description = "print JSON instead of the table")
    private boolean json;

    @Spec
    private CommandSpec command = CommandSpec.create();

    private PeersReport report = new PeersReport();
    private boolean failed;

    /** Exits with 1 if a run failed or the arbiter broke a guarantee, and with 2 for invalid arguments. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new PeersBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        List<PeerSystem> peers = selectPeers();
        checkOptions();
        for (PeerSystem peer : reportOnly ? List.<PeerSystem>of() : peers) {
            for (Fault fault : INJECTED) {
                if (selects(faults, fault.label())) {
                    save(measure(peer, fault));
                }
            }
        }

        command.commandLine()
                .getOut()
                .append(json ? report.json() : report.table())
                .flush();
        if (chartFile != null) {
            Files.writeString(chartFile, PeersChart.render(report));
        }
        if (page != null) {
            Files.writeString(page, report.replaceTable(page));
        }
        return failed ? 1 : 0;
    }

    private List<PeerSystem> selectPeers() {
        List<PeerSystem> all = new ArrayList<>(List.of(new ArbiterPeer(Engine.MYSQL), new ArbiterPeer(Engine.REDIS)));
        for (boolean tuned : List.of(false, true)) {
            all.addAll(List.of(
                    new SentinelPeer(tuned, false),
                    new RedisClusterPeer(tuned),
                    new MhaPeer(tuned),
                    new GroupReplicationPeer(tuned),
                    new OrchestratorPeer(tuned, orchestrator)));
        }
        all.add(new SentinelPeer(true, true));
        requireKnown(
                "--peer", names, all.stream().map(PeerSystem::name).distinct().toList());
        requireKnown("--engine", engines, List.of("mysql", "redis"));
        requireKnown(
                "--settings",
                settings,
                all.stream().map(PeerSystem::settings).distinct().toList());
        List<PeerSystem> selected = all.stream()
                .filter(peer -> selects(names, peer.name())
                        && selects(engines, peer.engine().label())
                        && selects(settings, peer.settings()))
                .toList();
        require(
                !selected.isEmpty(),
                "--peer, --engine and --settings select no row (the arbiter runs only at its defaults)");
        return selected;
    }

    /** Also reads the earlier results. A mistake must not show only after the measurements. */
    private void checkOptions() {
        requireKnown("--fault", faults, FAULTS);
        require(runs >= 1, "--runs: " + runs + " (must be 1 or more)");
        require(
                orchestrator == null || (Files.isRegularFile(orchestrator) && Files.isExecutable(orchestrator)),
                "--orchestrator: " + orchestrator + " (must be an executable file)");
        require(
                !reportOnly || (resultsFile != null && Files.exists(resultsFile)),
                "--report-only needs --results with an existing file");
        for (Path file : Arrays.asList(resultsFile, chartFile)) {
            require(
                    file == null || Files.isDirectory(file.toAbsolutePath().resolveSibling("")),
                    file + " cannot be written, because its directory does not exist");
        }
        try {
            if (resultsFile != null) {
                report = PeersReport.read(resultsFile);
            }
            if (page != null) {
                report.replaceTable(page);
            }
        } catch (IOException e) {
            throw new ParameterException(command.commandLine(), "cannot read --results or --page: " + e, e);
        }
    }

    private void requireKnown(String option, List<String> values, List<String> known) {
        values.forEach(value -> require(
                known.contains(value), option + ": '" + value + "' (must be one of " + String.join(", ", known) + ")"));
    }

    private void require(boolean condition, String message) {
        if (!condition) {
            throw new ParameterException(command.commandLine(), message);
        }
    }

    private static boolean selects(List<String> selection, String value) {
        return selection.isEmpty() || selection.contains(value);
    }

    private PeerResult measure(PeerSystem peer, Fault fault) throws InterruptedException {
        String servers = peer.engine() == Engine.REDIS ? "Redis" : "MySQL";
        String version = peer.name();
        String notRun = "";
        boolean started = false;
        List<FaultAndReturnRun.Result> results = new ArrayList<>();
        try {
            servers += " " + Testbed.program(peer.engine()).version();
            version = peer.version();
            Optional<String> unavailable = VirtualNetwork.unavailableReason();
            notRun = unavailable.orElse("");
            started = unavailable.isEmpty();
            while (started && results.size() < runs) {
                results.add(run(peer, fault));
            }
        } catch (IOException | SQLException | RuntimeException e) {
            notRun = String.valueOf(e.getMessage())
                    .lines()
                    .findFirst()
                    .orElse("")
                    .replace('|', '/');
            results.clear();
        }
        // The arbiter's rows test its guarantees, so they must not pass without a run.
        failed |= peer instanceof ArbiterPeer && results.isEmpty();
        return new PeerResult(
                peer.engine().label(),
                peer.name(),
                peer.settings(),
                fault.label(),
                version,
                servers,
                notRun,
                started && results.isEmpty(),
                results);
    }

    private FaultAndReturnRun.Result run(PeerSystem peer, Fault fault)
            throws IOException, SQLException, InterruptedException {
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-peers-");
        try (Testbed testbed = new Testbed(peer.engine(), workDir)) {
            FaultAndReturnRun.Result result =
                    FaultAndReturnRun.run(peer.start(testbed), fault, peer.tuned() ? PAUSES : 0);
            // Redis acknowledges unreplicated writes, so only MySQL must lose none.
            failed |= peer instanceof ArbiterPeer
                    && (result.outageMillis() == null
                            || result.twoWritersMillis() > 0
                            || (peer.engine().mayBeLossless() && result.lost() > 0));
            return result;
        } catch (IOException | SQLException | RuntimeException e) {
            failed = true;
            e.printStackTrace(command.commandLine().getErr());
            throw e;
        } finally {
            // The logs of each cell's last run explain its figures.
            WorkDirectories.saveLogs(
                    workDir,
                    Checkout.root()
                            .resolve("target/peers")
                            .resolve(String.join(
                                    "-", peer.engine().label(), peer.name(), peer.settings(), fault.label())));
            WorkDirectories.delete(workDir);
        }
    }

    /** Saves at once, so that an interrupted benchmark keeps what it has measured. */
    private void save(PeerResult result) throws IOException {
        command.commandLine()
                .getErr()
                .println(String.join(", ", result.servers(), result.version(), result.settings(), result.fault()) + ": "
                        + result.text());
        if (resultsFile != null) {
            report = PeersReport.read(resultsFile);
        }
        report.put(result);
        if (resultsFile != null) {
            Files.writeString(resultsFile, report.json());
        }
    }
}
