package org.haarbiter.cli.command;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "apply",
        description = {
            "Executes a plan written by hactl plan -o json or yaml. Rejected if the group has switched since, or if the"
                    + " candidate is no longer eligible."
        })
final class ApplyCommand extends AwaitSwitchCommand {
    private static final long MAX_BYTES = 1 << 20;

    @Parameters(paramLabel = "PLAN-FILE", description = "The plan file.")
    private @Nullable Path file;

    @Override
    int run(AdminClient client) throws CliException {
        checkReason();
        Map<?, ?> plan = readPlan();
        String kind = requireText(plan, "kind");
        if (!List.of("switchover", "failover").contains(kind)) {
            throw invalidPlan("kind: '" + kind + "' (must be switchover or failover)");
        }
        String to = requireText(plan, "to");
        if (!(plan.get("epoch") instanceof Number epoch) || epoch.longValue() < 1) {
            throw invalidPlan("epoch: " + plan.get("epoch") + " (must be the group's epoch when it was planned)");
        }
        if (!Boolean.TRUE.equals(plan.get("accepted"))) {
            throw invalidPlan("the planned " + kind + " was not accepted at planning time: " + plan.get("message")
                    + " (create a new plan)");
        }
        String group = requireText(plan, "group");
        AdminCommand command = kind.equals("failover")
                ? new AdminCommand.Failover(group, to, false, epoch.longValue(), user(), reason())
                : new AdminCommand.Switchover(group, to, epoch.longValue(), 0, user(), reason());
        return runSwitch(client, group, to, command, (before, primary) -> primary.equals(to));
    }

    private Map<?, ?> readPlan() throws CliException {
        Path path = file;
        if (path == null) {
            throw new CliException(ExitCode.USAGE, "missing PLAN-FILE");
        }
        try {
            if (Files.size(path) > MAX_BYTES) {
                throw invalidPlan("larger than " + MAX_BYTES + " bytes");
            }
            // The YAML parser also reads JSON.
            Object parsed = new Load(LoadSettings.builder().build())
                    .loadFromString(Files.readString(path, StandardCharsets.UTF_8));
            if (parsed instanceof Map<?, ?> plan) {
                return plan;
            }
            throw invalidPlan("not a YAML mapping");
        } catch (IOException | YamlEngineException e) {
            throw invalidPlan(e instanceof IOException ? "cannot be read: " + e : String.valueOf(e.getMessage()));
        }
    }

    private String requireText(Map<?, ?> plan, String key) throws CliException {
        if (plan.get(key) instanceof String text && !text.isEmpty()) {
            return text;
        }
        throw invalidPlan(key + ": missing");
    }

    private CliException invalidPlan(String problem) {
        return new CliException(
                ExitCode.USAGE, file + ": " + problem + " (must be a plan written by hactl plan -o yaml or json)");
    }
}
