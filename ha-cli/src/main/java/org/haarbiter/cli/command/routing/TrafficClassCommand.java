package org.haarbiter.cli.command.routing;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.command.base.ParentCommand;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.TrafficClassSpec;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "traffic-class",
        description = "Manages extra DNS names for classes of clients. A traffic class, such as reporting, has its"
                + " own DNS name that resolves to selected members of a group. hactl group show lists a group's"
                + " classes.",
        subcommands = {TrafficClassCommand.Set.class, TrafficClassCommand.Remove.class})
public final class TrafficClassCommand extends ParentCommand {

    private static final String NAME = "The class name, which is also its DNS name relative to the zone.";

    /** The rule for which members the name resolves to. Picocli ensures that exactly one option is given. */
    static final class Rule {
        @Option(
                names = "--follow",
                paramLabel = "MODE",
                description = {
                    "primary: the name resolves to the primary. replicas: it resolves to the healthy replicas that no class is pinned to, or"
                            + " to the primary if there are none."
                })
        private @Nullable String follow;

        @Option(
                names = "--pin",
                paramLabel = "MEMBER,...",
                split = ",",
                description = {
                    "The name resolves to the healthy members in this list. They are removed from the group's DNS name"
                            + " for readers."
                })
        private @Nullable List<String> pins;
    }

    @Command(
            name = "set",
            description = "Creates or changes a traffic class. A pinned member can still be promoted, unless its"
                    + " agent's settings have 'electable: false'.")
    static final class Set extends MutatingCommand {
        @Parameters(paramLabel = "GROUP", description = "The group's name.")
        private String group = "";

        @Parameters(paramLabel = "NAME", description = NAME)
        private String name = "";

        @ArgGroup(multiplicity = "1")
        private Rule rule = new Rule();

        @Option(
                names = "--fallback",
                paramLabel = "POLICY",
                description = {
                    "With --pin, what to do while no pinned member is healthy. none (default): keep the records, so that the class's clients wait and do not affect"
                            + " others. replicas: resolve to healthy replicas that no class is pinned to. any: like replicas, or"
                            + " to the primary if there are none."
                })
        private @Nullable String fallback;

        @Override
        protected int run(AdminClient client) throws CliException {
            List<String> pins = rule.pins == null ? new ArrayList<>() : rule.pins;
            if (rule.follow != null && fallback != null) {
                throw new CliException(ExitCode.USAGE, "--fallback: " + fallback + " (only valid with --pin)");
            }
            TrafficClassSpec spec = new TrafficClassSpec(
                    name,
                    rule.follow == null ? "members" : rule.follow,
                    pins.stream().map(String::strip).toList(),
                    fallback == null ? "" : fallback);
            send(client, new AdminCommand.SetTrafficClass(group, spec, user(), reason()));
            return ExitCode.OK;
        }
    }

    @Command(name = "remove", description = "Removes a traffic class and its DNS records.")
    static final class Remove extends MutatingCommand {
        @Parameters(paramLabel = "GROUP", description = "The group's name.")
        private String group = "";

        @Parameters(paramLabel = "NAME", description = NAME)
        private String name = "";

        @Override
        protected int run(AdminClient client) throws CliException {
            TrafficClassSpec spec = new TrafficClassSpec(name, "", List.of(), "");
            send(client, new AdminCommand.RemoveTrafficClass(group, spec, user(), reason()));
            return ExitCode.OK;
        }
    }
}
