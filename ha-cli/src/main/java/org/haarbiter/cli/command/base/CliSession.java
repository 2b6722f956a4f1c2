package org.haarbiter.cli.command.base;

import java.nio.file.Path;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.ClientConfig;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.cli.output.ProblemPrinter;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.cli.output.YamlText;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/** One run of hactl: the options of every command, and the clients and printers that they select. Not thread-safe. */
public abstract class CliSession {
    /** The output format. */
    enum Output {
        /** Human-readable text. */
        table,
        /** The raw API response: one JSON object. */
        json,
        /** The API response as YAML, one document per object. */
        yaml,
        /** An HTML page. */
        html
    }

    private final CliEnvironment context;

    @Option(
            names = "--masters",
            scope = ScopeType.INHERIT,
            paramLabel = "HOST:PORT,...",
            description = "The masters' admin addresses (default: $HA_MASTERS, or 'masters' in"
                    + " ~/.config/ha-arbiter/hactl.yaml or /etc/ha-arbiter/hactl.yaml).")
    private @Nullable String masters;

    @Option(
            names = "--cluster",
            scope = ScopeType.INHERIT,
            paramLabel = "NAME",
            description = "The arbiter cluster, one of 'clusters' in hactl.yaml (default: $HA_CLUSTER, or the one that"
                    + " manages the group).")
    private @Nullable String cluster;

    @Option(
            names = "--ca",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description =
                    "The CA certificate that verifies the masters (default: $HA_CA, or 'ca' in hactl.yaml). With a CA,"
                            + " hactl uses HTTPS, otherwise HTTP.")
    private @Nullable Path ca;

    @Option(
            names = "--cert",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description = "Your client certificate (default: $HA_CERT, or 'certificate' in hactl.yaml).")
    private @Nullable Path certificate;

    @Option(
            names = "--key",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description = "Your private key, readable only by you (default: $HA_KEY, or 'key' in hactl.yaml).")
    private @Nullable Path key;

    @Option(
            names = "--token-file",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description = "A file with your token, readable only by you (default: $HA_TOKEN_FILE, or 'token-file' in"
                    + " hactl.yaml).")
    private @Nullable Path tokenFile;

    @Option(
            names = "--timeout",
            scope = ScopeType.INHERIT,
            paramLabel = "SECONDS",
            defaultValue = "10",
            description = "The maximum time to wait for a response (default: ${DEFAULT-VALUE}).")
    private double timeoutSeconds;

    @Option(
            names = {"-o", "--output"},
            scope = ScopeType.INHERIT,
            paramLabel = "FORMAT",
            defaultValue = "table",
            description = "table, json or yaml; for hactl report also html (default: ${DEFAULT-VALUE}).")
    private Output output = Output.table;

    @Option(names = "--no-color", scope = ScopeType.INHERIT, description = "Disable colours, even on a terminal.")
    private boolean noColor;

    private boolean printed;

    protected CliSession(CliEnvironment context) {
        this.context = context;
    }

    /** Whether a response has been printed, in which case an error is not printed as a second object. */
    protected boolean hasPrinted() {
        return printed;
    }

    private boolean useColor() {
        return context.terminal() && !noColor && !context.environment().containsKey("NO_COLOR");
    }

    public CliEnvironment context() {
        return context;
    }

    /** Whether the output is machine-readable, in which case nothing else is written to standard output. */
    public boolean isMachineOutput() {
        return output != Output.table;
    }

    public boolean isHtml() {
        return output == Output.html;
    }

    /** Prints an API response in the requested format. */
    public void print(String json) throws CliException {
        printed = true;
        if (output == Output.yaml) {
            context.out().print(YamlText.of(json));
        } else {
            context.out().println(json);
        }
    }

    public TablePrinter printer() {
        return new TablePrinter(useColor() && !isMachineOutput());
    }

    public ProblemPrinter problemPrinter() {
        return new ProblemPrinter(context.out(), printer());
    }

    /** All configured clusters, regardless of {@code --cluster}; at least one. */
    public Clusters clusters() throws CliException {
        Clusters clusters = optionalClusters();
        if (clusters.isEmpty()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "no masters are configured: give --masters HOST:PORT,... (their admin addresses), set"
                            + " HA_MASTERS, or write 'masters: [\"HOST:PORT\"]' to "
                            + context.settingsFiles().get(0));
        }
        return clusters;
    }

    /** All configured clusters; may be empty. */
    public Clusters optionalClusters() throws CliException {
        String selected = cluster != null ? cluster : context.environment().getOrDefault("HA_CLUSTER", "");
        return new Clusters(
                ClientConfig.resolve(new ClientConfig.Options(masters, ca, certificate, key, tokenFile), context),
                selected,
                timeoutMillis(),
                context.err());
    }

    /** The client of the selected cluster, or of the only one. */
    public AdminClient client() throws CliException {
        return clusters().client(null);
    }

    /** The response timeout; 100 to 3,600,000 ms. */
    public int timeoutMillis() throws CliException {
        if (!(timeoutSeconds >= 0.1 && timeoutSeconds <= 3_600)) {
            throw new CliException(ExitCode.USAGE, "--timeout: " + timeoutSeconds + " (must be 0.1 to 3600 seconds)");
        }
        return (int) (timeoutSeconds * 1_000);
    }
}
