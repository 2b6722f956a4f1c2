package org.haarbiter.cli.command.routing;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.command.base.ParentCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.EndpointGroupSpec;
import org.haarbiter.common.api.EndpointGroupView;
import org.haarbiter.common.api.EndpointsView;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "endpoint",
        description = "Manages health-checked DNS names for other services. An endpoint group is a set of"
                + " non-database addresses that the masters check, with a DNS name that resolves to the healthy"
                + " ones.",
        subcommands = {
            EndpointCommand.ListAll.class,
            EndpointCommand.Show.class,
            EndpointCommand.Set.class,
            EndpointCommand.Remove.class,
            EndpointCommand.Drain.class,
            EndpointCommand.Undrain.class,
            EndpointCommand.SetOverride.class
        })
public final class EndpointCommand extends ParentCommand {

    private static final String NAME = "The endpoint group, which is also its DNS name relative to the zone.";
    private static final String ENDPOINT = "The endpoint's name in its group.";

    @Command(name = "list", description = "Lists all endpoint groups.")
    static final class ListAll extends ArbiterCommand {
        @Override
        protected int run(AdminClient client) throws CliException {
            return show(client, "/v1/endpoints", EndpointsView.class, this::print);
        }

        private void print(EndpointsView view) {
            TablePrinter printer = hactl().printer();
            List<List<String>> rows = new ArrayList<>();
            for (EndpointGroupView group : view.groups()) {
                long healthy = group.endpoints().stream()
                        .filter(endpoint -> endpoint.health().equals("healthy"))
                        .count();
                rows.add(List.of(
                        group.name(),
                        healthy + "/" + group.endpoints().size(),
                        group.endpoints().stream()
                                .filter(EndpointGroupView.EndpointView::served)
                                .map(EndpointGroupView.EndpointView::name)
                                .collect(Collectors.joining(", ")),
                        group.settings().mode(),
                        describe(group.settings().check()),
                        group.problems().isEmpty()
                                ? "-"
                                : Integer.toString(group.problems().size())));
            }
            if (rows.isEmpty()) {
                out().println("No endpoint groups (create one with hactl endpoint set NAME --file FILE --reason ...).");
            } else {
                out().print(printer.table(List.of("NAME", "HEALTHY", "SERVED", "MODE", "CHECK", "PROBLEMS"), rows));
            }
        }
    }

    @Command(
            name = "show",
            description = "Shows one endpoint group in detail. Lists each endpoint with its DNS status, each master's"
                    + " check result, and its share of the traffic.")
    static final class Show extends ArbiterCommand {
        private static final List<String> GENERIC_KINDS = List.of("tcp", "tls", "http", "https");

        @Parameters(paramLabel = "NAME", description = NAME)
        private String name = "";

        @Override
        protected int run(AdminClient client) throws CliException {
            return show(client, "/v1/endpoints/" + AdminClient.urlEncode(name), EndpointGroupView.class, this::print);
        }

        private void print(EndpointGroupView view) {
            TablePrinter printer = hactl().printer();
            EndpointGroupSpec settings = view.settings();
            out().println(printer.bold("Endpoints " + view.name()) + ", mode " + settings.mode() + ", min-healthy "
                    + settings.minHealthy() + ", TTL " + settings.ttlSeconds() + " s");
            out().println("Check: " + describe(settings.check()) + ", every "
                    + settings.check().intervalMillis() + " ms, timeout "
                    + settings.check().timeoutMillis() + " ms, rise "
                    + settings.check().rise() + ", fall " + settings.check().fall());
            out().println();
            hactl().problemPrinter().print(view.problems());
            List<List<String>> rows = new ArrayList<>();
            for (EndpointGroupView.EndpointView endpoint : view.endpoints()) {
                rows.add(List.of(
                        endpoint.name(),
                        endpoint.address(),
                        endpoint.site().isEmpty() ? "-" : endpoint.site(),
                        printer.state(endpoint.health()),
                        TablePrinter.duration(Math.max(0, System.currentTimeMillis() - endpoint.sinceMillis())),
                        endpoint.served() ? "in" : "out",
                        endpoint.override().isEmpty() ? "-" : endpoint.override(),
                        percent(endpoint.sharePerMille()),
                        describeChecks(endpoint)));
            }
            out().print(printer.table(
                    List.of("ENDPOINT", "ADDRESS", "SITE", "HEALTH", "DURATION", "DNS", "OVERRIDE", "SHARE", "CHECKS"),
                    rows));
            for (EndpointGroupView.EndpointView endpoint : view.endpoints()) {
                if (!endpoint.override().isEmpty()) {
                    out().println(endpoint.name() + " is " + endpoint.override() + " by " + endpoint.actor() + ": "
                            + endpoint.reason());
                }
                for (EndpointGroupView.CheckResult checkResult : endpoint.checkResults()) {
                    if (checkResult.result().equals("unhealthy")) {
                        out().println(endpoint.name() + ", as checked by " + checkResult.master() + ": "
                                + checkResult.detail());
                    }
                }
                if (!GENERIC_KINDS.contains(settings.check().kind())) {
                    // A protocol check reports the server's role.
                    endpoint.checkResults().stream()
                            .filter(checkResult -> checkResult.result().equals("healthy"))
                            .findFirst()
                            .ifPresent(checkResult -> out().println(endpoint.name() + ": " + checkResult.detail()));
                }
            }
            if (view.shares().size() > 1) {
                out().println();
                List<List<String>> regions = new ArrayList<>();
                view.shares()
                        .forEach((region, shares) -> regions.add(List.of(
                                region.isEmpty() ? "(no region)" : region,
                                shares.entrySet().stream()
                                        .map(share -> share.getKey() + " " + percent(share.getValue()))
                                        .collect(Collectors.joining(", ")))));
                out().print(printer.table(List.of("CLIENT REGION", "SHARES"), regions));
            }
        }

        private static String describeChecks(EndpointGroupView.EndpointView endpoint) {
            return endpoint.checkResults().isEmpty()
                    ? "-"
                    : endpoint.checkResults().stream()
                            .map(checkResult -> checkResult.master() + " " + checkResult.result())
                            .collect(Collectors.joining(", "));
        }

        private static String percent(int perMille) {
            return perMille == 0 ? "-" : String.format(Locale.ROOT, "%d.%d %%", perMille / 10, perMille % 10);
        }
    }

    private static String describe(EndpointGroupSpec.Check check) {
        String kind = check.kind().toUpperCase(Locale.ROOT) + " port " + check.port();
        if (check.path().isEmpty()) {
            return kind
                    + (check.tls() ? " with TLS" : "")
                    + (check.host().isEmpty() ? "" : ", host " + check.host())
                    + (check.service().isEmpty() ? "" : ", service " + check.service());
        }
        return kind + " " + check.path() + (check.host().isEmpty() ? "" : ", host " + check.host()) + ", status "
                + (check.expectedStatus() == 0 ? "200 to 399" : check.expectedStatus())
                + (check.expectedBody().isEmpty() ? "" : ", body contains '" + check.expectedBody() + "'");
    }

    @Command(
            name = "set",
            description = "Creates or updates an endpoint group from a YAML file. Endpoints that remain in the group"
                    + " keep their state. docs/how-to/endpoint-groups.md describes the file.")
    static final class Set extends MutatingCommand {
        @Parameters(paramLabel = "NAME", description = NAME)
        private String name = "";

        @Option(names = "--file", required = true, paramLabel = "FILE", description = "The group, in YAML.")
        private @Nullable Path file;

        @Override
        protected int run(AdminClient client) throws CliException {
            Path path = file;
            if (path == null) {
                throw new CliException(ExitCode.USAGE, "--file: missing (must be the group's file)");
            }
            EndpointGroupSpec spec;
            try {
                spec = EndpointFile.read(path);
            } catch (SettingsException e) {
                throw new CliException(ExitCode.USAGE, String.valueOf(e.getMessage()));
            }
            send(client, new AdminCommand.SetEndpoints(name, spec, user(), reason()));
            return ExitCode.OK;
        }
    }

    @Command(name = "remove", description = "Removes an endpoint group and its DNS records.")
    static final class Remove extends MutatingCommand {
        @Parameters(paramLabel = "NAME", description = NAME)
        private String name = "";

        @Override
        protected int run(AdminClient client) throws CliException {
            send(client, new AdminCommand.RemoveEndpoints(name, user(), reason()));
            return ExitCode.OK;
        }
    }

    /** A command for a single endpoint. */
    abstract static class SingleEndpointCommand extends MutatingCommand {
        @Parameters(index = "0", paramLabel = "NAME", description = NAME)
        private String name = "";

        @Parameters(index = "1", paramLabel = "ENDPOINT", description = ENDPOINT)
        private String endpoint = "";

        /** Creates an admin command for an endpoint. */
        interface CommandFactory {
            AdminCommand create(String group, String member, String actor, String reason);
        }

        /** The factory for the command that is sent to the masters. */
        abstract CommandFactory commandFactory();

        @Override
        protected int run(AdminClient client) throws CliException {
            send(client, commandFactory().create(name, endpoint, user(), reason()));
            return ExitCode.OK;
        }
    }

    @Command(
            name = "drain",
            description = "Removes an endpoint from DNS for maintenance. It stays out, regardless of its health,"
                    + " until hactl endpoint undrain. Rejected if no other endpoint is healthy.")
    static final class Drain extends SingleEndpointCommand {
        @Override
        CommandFactory commandFactory() {
            return AdminCommand.DrainEndpoint::new;
        }
    }

    @Command(name = "undrain", description = "Returns a drained endpoint to DNS once it is healthy.")
    static final class Undrain extends SingleEndpointCommand {
        @Override
        CommandFactory commandFactory() {
            return AdminCommand.UndrainEndpoint::new;
        }
    }

    @Command(
            name = "override",
            description = "Forces an endpoint into or out of DNS, ignoring its checks. Without --up or --down,"
                    + " freezes its current state. The override lasts until --clear.")
    static final class SetOverride extends SingleEndpointCommand {
        /** Mutually exclusive options. Without one, the endpoint keeps its current state. */
        static final class OverrideOptions {
            @Option(names = "--up", description = "Force the endpoint into DNS.")
            private boolean up;

            @Option(
                    names = "--down",
                    description = "Force the endpoint out of DNS. Rejected if no other endpoint is healthy.")
            private boolean down;

            @Option(names = "--clear", description = "Clear the override, so that the health checks apply again.")
            private boolean clear;
        }

        @ArgGroup
        private @Nullable OverrideOptions overrideOptions;

        @Override
        CommandFactory commandFactory() {
            OverrideOptions options = overrideOptions;
            if (options == null) {
                return AdminCommand.OverrideEndpoint::new;
            }
            if (options.clear) {
                return AdminCommand.ClearEndpointOverride::new;
            }
            return options.up && !options.down
                    ? AdminCommand.OverrideEndpointUp::new
                    : AdminCommand.OverrideEndpointDown::new;
        }
    }
}
