package org.haarbiter.bench.peers;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.haarbiter.bench.peers.ComparisonRun.Fault;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.WorkDirectories;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Runs the arbiter and its peers through {@link ComparisonRun}, with new processes for each fault. */
@Command(name = "scripts/bench.sh peers", mixinStandardHelpOptions = true)
public final class PeersBench implements Callable<Integer> {
    @Option(names = "--peer", split = ",", paramLabel = "NAME", description = "default: all that are installed")
    private List<String> names = List.of();

    @Option(
            names = "--engine",
            split = ",",
            paramLabel = "NAME",
            description = "mysql, mariadb or redis (default: all)")
    private List<String> engines = List.of();

    @Option(
            names = "--settings",
            split = ",",
            paramLabel = "NAME",
            description = "defaults, tuned or tuned-min-replicas (default: all)")
    private List<String> settings = List.of();

    @Option(names = "--fault", split = ",", paramLabel = "NAME", description = "default: all")
    private List<String> faults = List.of();

    @Option(names = "--json", description = "print the results as one JSON array on the last line")
    private boolean json;

    @Spec
    private CommandSpec command = CommandSpec.create();

    private boolean failed;

    /** Exits with 1 if a run failed or the arbiter broke a guarantee, and with 2 for invalid arguments. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new PeersBench()).execute(arguments));
    }

    /** The orchestrator program that {@code HA_ORCHESTRATOR} names; empty unless that is an executable file. */
    public static Optional<Path> orchestrator() {
        return Optional.ofNullable(System.getenv("HA_ORCHESTRATOR"))
                .map(name -> Path.of(name).toAbsolutePath())
                .filter(path -> Files.isRegularFile(path) && Files.isExecutable(path));
    }

    @Override
    public Integer call() throws Exception {
        List<PeerSystem> peers = selectPeers();
        requireKnown(
                "--fault",
                faults,
                Arrays.stream(Fault.values()).map(Fault::label).toList());
        Optional<String> unavailable = VirtualNetwork.unavailableReason();
        require(unavailable.isEmpty(), unavailable.orElse(""));

        PrintWriter out = command.commandLine().getOut();
        List<Map<String, Object>> rows = new ArrayList<>();
        for (PeerSystem peer : peers) {
            Map<String, Object> row = new LinkedHashMap<>();
            try {
                row.put("system", peer.version());
                row.put("servers", Testbed.describeServers(peer.engine()));
            } catch (IllegalStateException e) {
                out.println(peer.name() + " was not run: " + e.getMessage());
                failed |= !names.isEmpty() || peer instanceof ArbiterPeer;
                continue;
            }
            for (Fault fault : Fault.values()) {
                if (selects(faults, fault.label())) {
                    ComparisonRun.Result result = run(peer, fault);
                    row.put(fault.label(), result);
                    out.printf(
                            "%s, %s, %s, %s: outage %d ms, lost %d of %d, two writers %d ms, failovers %d%n",
                            row.get("servers"),
                            row.get("system"),
                            peer.settings(),
                            fault.label(),
                            result.outageMillis(),
                            result.lost(),
                            result.acknowledged(),
                            result.twoWritersMillis(),
                            result.failovers());
                    out.flush();
                }
            }
            rows.add(row);
        }
        if (json) {
            out.println(new ObjectMapper().writeValueAsString(rows));
        }
        out.flush();
        return failed ? 1 : 0;
    }

    private List<PeerSystem> selectPeers() {
        List<PeerSystem> all = new ArrayList<>(
                List.of(new ArbiterPeer(Engine.MYSQL), new ArbiterPeer(Engine.MARIADB), new ArbiterPeer(Engine.REDIS)));
        for (boolean tuned : List.of(false, true)) {
            all.addAll(List.of(
                    new SentinelPeer(tuned, false),
                    new MhaPeer(tuned),
                    new GroupReplicationPeer(tuned),
                    new OrchestratorPeer(tuned)));
        }
        all.add(new SentinelPeer(true, true));
        requireKnown(
                "--peer", names, all.stream().map(PeerSystem::name).distinct().toList());
        requireKnown("--engine", engines, List.of("mysql", "mariadb", "redis"));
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

    private ComparisonRun.Result run(PeerSystem peer, Fault fault) throws Exception {
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-peers-");
        try (Testbed testbed = new Testbed(peer.engine(), workDir)) {
            ComparisonRun.Result result = ComparisonRun.run(testbed, peer.start(testbed), fault);
            // Redis acknowledges unreplicated writes, so only the SQL engines must lose none.
            failed |= peer instanceof ArbiterPeer
                    && (result.twoWritersMillis() > 0 || (peer.engine().mayBeLossless() && result.lost() > 0));
            return result;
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
}
