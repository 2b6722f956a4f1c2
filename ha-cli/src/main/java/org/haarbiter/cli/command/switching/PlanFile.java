package org.haarbiter.cli.command.switching;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.text.ErrorText;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;

/**
 * The saved output of {@code hactl plan}, reduced to what is needed to execute it.
 *
 * @param to the member to promote
 * @param epoch the group's epoch when the plan was made, 1 or more
 */
record PlanFile(String group, String to, long epoch) {
    private static final long MAX_BYTES = 1 << 20;

    /**
     * Reads a plan in YAML or JSON.
     *
     * @param kind {@code switchover} or {@code failover}
     * @throws CliException if the file is unreadable, is not a plan of this kind, or the plan was not accepted
     */
    static PlanFile read(Path file, String kind) throws CliException {
        Map<?, ?> plan = parse(file);
        String planned = text(file, plan, "kind");
        if (!planned.equals(kind)) {
            throw invalid(
                    file,
                    "the plan is for a " + planned + " (must be for a " + kind + "; use --plan with the command '"
                            + planned + "')");
        }
        if (Boolean.FALSE.equals(plan.get("accepted"))) {
            throw invalid(
                    file,
                    "the " + kind + " was rejected when it was planned: " + plan.get("message") + " (plan again)");
        }
        String to = text(file, plan, "to");
        if (!(plan.get("epoch") instanceof Number epoch) || epoch.longValue() < 1) {
            throw notAPlan(file, "epoch: " + plan.get("epoch"));
        }
        if (!Boolean.TRUE.equals(plan.get("accepted"))) {
            throw notAPlan(file, "accepted: " + plan.get("accepted"));
        }
        return new PlanFile(text(file, plan, "group"), to, epoch.longValue());
    }

    private static Map<?, ?> parse(Path file) throws CliException {
        try {
            if (Files.size(file) > MAX_BYTES) {
                throw notAPlan(file, "larger than " + MAX_BYTES + " bytes");
            }
            // The YAML parser also reads JSON.
            Object parsed = new Load(LoadSettings.builder().build())
                    .loadFromString(Files.readString(file, StandardCharsets.UTF_8));
            if (parsed instanceof Map<?, ?> plan) {
                return plan;
            }
            throw notAPlan(file, "not a YAML mapping");
        } catch (IOException e) {
            throw notAPlan(file, "cannot be read: " + ErrorText.of(e));
        } catch (YamlEngineException e) {
            throw notAPlan(file, String.valueOf(e.getMessage()));
        }
    }

    private static String text(Path file, Map<?, ?> plan, String key) throws CliException {
        if (plan.get(key) instanceof String text && !text.isEmpty()) {
            return text;
        }
        throw notAPlan(file, key + ": missing");
    }

    private static CliException notAPlan(Path file, String problem) {
        return invalid(file, problem + " (must be a plan written by hactl plan -o yaml or json)");
    }

    private static CliException invalid(Path file, String problem) {
        return new CliException(ExitCode.USAGE, file + ": " + problem);
    }
}
