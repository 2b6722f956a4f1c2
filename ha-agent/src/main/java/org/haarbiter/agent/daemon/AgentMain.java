package org.haarbiter.agent.daemon;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.Function;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.http.HttpPort.Reply;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.RefusalsCollector;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsCollector;
import org.haarbiter.logging.Logging;
import org.haarbiter.process.Niceness;
import org.haarbiter.settings.SettingsException;
import org.haarbiter.words.Endpoint;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The agent as a process. It exits with 143 after SIGTERM and a stop in good order (Java's way of saying so). It exits with 1 if it
 * couldn't start or its server couldn't be left in good order. {@code fence-after-stop} exits with 0 if the server is fenced or
 * needn't be, otherwise with 1. {@code check} exits with 0 if nothing is missing, otherwise with 1. All exit with 2 for wrong
 * arguments or settings.
 */
public final class AgentMain {
    /** The largest burst of requests from one address. Several load balancers behind one address ask every second or so. */
    private static final int REQUESTS_AT_ONCE = 1_000;

    private static final int REQUESTS_PER_SECOND = 200;

    private static final String USAGE = """
            usage: ha-agent [check | fence-after-stop] --config FILE [--check]

              check              says whether this host is ready: the server's settings, the account's privileges (with the statement
                                 that grants what is missing), disk, ports, masters, certificates; exit code 1 where it isn't
              fence-after-stop   for ExecStopPost in a systemd unit: fences the server, unless SERVICE_RESULT says that the agent
                                 stopped in good order, or the server is a replica at its work
              --config FILE      the settings; every key: docs/configuration.md
              --check            read the settings, say what is wrong with them, and end
            """;

    /** The stop hook's time limit: longer than a server takes to come up, or to be freed from memory. */
    private static final Duration HOOK_LIMIT = Duration.ofSeconds(20);

    private AgentMain() {}

    /** See the usage. */
    public static void main(String[] arguments) throws InterruptedException {
        Path file = null;
        boolean check = false;
        boolean hook = false;
        boolean host = false;
        for (int i = 0; i < arguments.length; i++) {
            if (arguments[i].equals("--config") && i + 1 < arguments.length) {
                file = Path.of(arguments[++i]);
            } else if (arguments[i].equals("--check")) {
                check = true;
            } else if (i == 0 && arguments[i].equals(StopHook.COMMAND)) {
                hook = true;
            } else if (i == 0 && arguments[i].equals(HostCheck.COMMAND)) {
                host = true;
            } else if (arguments[i].equals("--help") || arguments[i].equals("-h")) {
                System.out.print(USAGE);
                return;
            } else {
                System.err.print("ha-agent: '" + arguments[i] + "' isn't an option, or lacks its value\n" + USAGE);
                System.exit(2);
            }
        }
        if (file == null) {
            System.err.print("ha-agent: --config is missing\n" + USAGE);
            System.exit(2);
            return;
        }
        Logging.configure();
        try {
            if (hook && leftInGoodOrder()) {
                return;
            }
            AgentSettings settings = AgentSettings.read(file);
            if (check) {
                System.out.println(file + ": no mistakes");
                return;
            }
            if (host) {
                System.exit(report(HostCheck.run(settings, file)) ? 0 : 1);
            }
            if (hook) {
                System.exit(fence(settings) ? 0 : 1);
            }
            run(settings, file);
        } catch (SettingsException e) {
            System.err.println(e.getMessage());
            System.exit(2);
        } catch (IOException e) {
            System.err.println("ha-agent can't start: " + e.getMessage());
            System.exit(1);
        }
    }

    private static boolean report(List<HostCheck.Finding> findings) {
        findings.forEach(finding -> System.out.println(finding.words()));
        return findings.stream().allMatch(finding -> finding.missing().isEmpty());
    }

    private static boolean leftInGoodOrder() {
        Logger log = LoggerFactory.getLogger(StopHook.class);
        Boolean clean = StopHook.clean(System.getenv());
        if (clean == null) {
            System.err.println(
                    "ha-agent " + StopHook.COMMAND + ": SERVICE_RESULT isn't set (systemd sets it for ExecStopPost;"
                            + " SERVICE_RESULT=signal fences by hand): nothing was done");
            System.exit(2);
        }
        boolean inGoodOrder = Boolean.TRUE.equals(clean);
        log.info(
                "the agent has ended ({}): {}",
                StopHook.ending(System.getenv()),
                inGoodOrder
                        ? "in good order; its server is left as it is"
                        : "not in good order; its server is looked at");
        return inGoodOrder;
    }

    private static boolean fence(AgentSettings settings) {
        // Not closed: closing waits for threads, and this process ends now.
        return StopHook.fence(
                settings.server().open(),
                Duration.ofMillis(settings.timing().hungMillis()),
                Duration.ofMillis(settings.timing().fenceBudgetMillis()),
                HOOK_LIMIT);
    }

    private static void run(AgentSettings settings, Path file) throws IOException, InterruptedException {
        Logger log = LoggerFactory.getLogger(AgentMain.class);
        Supervision supervision =
                Supervision.of(System.getenv(), ProcessHandle.current().pid(), file, settings.timing());
        Engine engine = settings.server().open();
        AgentNode node = new AgentNode(
                settings.identity(),
                engine,
                settings.timing(),
                settings.stateDirectory(),
                settings.masters(),
                settings.tls() == null ? null : Tls.load(settings.tls()),
                supervision);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(node), "stop"));
        List<PortLimits> ports = new CopyOnWriteArrayList<>(engine.ports());
        ports.add(node.limits());
        Endpoint metrics = settings.metrics();
        if (metrics != null) {
            CollectorRegistry registry = new CollectorRegistry();
            new AgentMetrics(node).register(registry);
            Tls tls = node.tls();
            if (tls != null) {
                new TlsCollector(tls).register(registry);
            }
            new RefusalsCollector(() -> ports).register(registry);
            OpenPort port = open("metrics", metrics, Pages.metrics(registry));
            ports.add(port.limits());
            log.info("metrics at http://{}:{}/metrics", metrics.host(), port.port());
        }
        Endpoint health = settings.health();
        if (health != null) {
            OpenPort port = open("health", health, Pages.health(node.health(settings.identity(), settings.timing())));
            ports.add(port.limits());
            log.info("health for load balancers at http://{}:{}/", health.host(), port.port());
        }
        log.info(
                "agent of member {} of group {} is up",
                settings.identity().member(),
                settings.identity().group());
        node.awaitReady();
        Niceness.lowerCompilers();
        // Until SIGTERM: the threads of the node do the work.
        new CountDownLatch(1).await();
    }

    private static void stop(AgentNode node) {
        if (!node.stop()) {
            // The log may be closed already.
            System.err.println("ha-agent: the server couldn't be left in good order (a stop hook fences it)");
            Runtime.getRuntime().halt(1);
        }
    }

    private static OpenPort open(String name, Endpoint address, Function<URI, Reply> pages) throws IOException {
        return new OpenPort(
                name,
                new InetSocketAddress(address.host(), address.port()),
                REQUESTS_AT_ONCE,
                REQUESTS_PER_SECOND,
                pages);
    }
}
