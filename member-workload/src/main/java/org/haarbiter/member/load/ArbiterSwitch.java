package org.haarbiter.member.load;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;

/**
 * A failover or switchover from the arbiter's audit log. The fields are those of {@code SwitchView}.
 *
 * @param startMillis when writes stopped, in ms since the epoch by the leader's clock
 * @param outageMillis the time without writes; null if this switch did not end the outage
 */
public record ArbiterSwitch(
        String group,
        long epoch,
        String kind,
        String outcome,
        String from,
        String to,
        String cause,
        long startMillis,
        @Nullable Long outageMillis) {

    /**
     * Fetches the switches since a time, oldest first. It runs {@code hactl}, which already has the operator's master
     * addresses and credentials, and which prints its own errors.
     *
     * @throws IOException if hactl is not installed or fails
     */
    public static List<ArbiterSwitch> fetch(long sinceMillis) throws IOException, InterruptedException {
        // A switch may have begun before the first request.
        long minutes = Math.max(0, System.currentTimeMillis() - sinceMillis) / 60_000 + 10;
        Process hactl = new ProcessBuilder("hactl", "log", "-o", "json", "--limit", "1000", "--since", minutes + "m")
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try (InputStream out = hactl.getInputStream()) {
            byte[] json = out.readAllBytes();
            if (hactl.waitFor() != 0) {
                throw new IOException("'hactl log' exited with " + hactl.exitValue());
            }
            return parse("the output of hactl", json);
        }
    }

    /**
     * Parses the output of {@code hactl log -o json}, and returns the switches, oldest first. Warns on standard error
     * if the output was truncated.
     *
     * @param source the name of the input, for messages
     * @throws SettingsException if the input has another format
     */
    public static List<ArbiterSwitch> parse(String source, byte[] json) throws IOException {
        String error = source + " is not an audit log (must be written by 'hactl log -o json')";
        JsonNode log;
        try {
            log = new ObjectMapper().readTree(json);
        } catch (JsonProcessingException e) {
            throw new SettingsException(error, e);
        }
        if (!log.path("switches").isArray()) {
            throw new SettingsException(error, null);
        }
        if (log.path("hasMore").asBoolean()) {
            System.err.println("member: " + source + " omits older switches (see --limit and --until of 'hactl log')");
        }
        List<ArbiterSwitch> switches = new ArrayList<>();
        for (JsonNode item : log.path("switches")) {
            // An adoption has no outage.
            if (item.path("outage").isObject()) {
                JsonNode total = item.at("/outage/totalMillis");
                switches.add(new ArbiterSwitch(
                        item.path("group").asText(),
                        item.path("epoch").asLong(),
                        item.path("kind").asText(),
                        item.path("outcome").asText(),
                        item.path("from").asText(),
                        item.path("to").asText(),
                        item.at("/origin/cause").asText(),
                        item.at("/outage/startedAtMillis").asLong(),
                        total.isNumber() ? total.asLong() : null));
            }
        }
        switches.sort(Comparator.comparingLong(ArbiterSwitch::startMillis));
        return switches;
    }

    boolean overlaps(long fromMillis, long toMillis) {
        return startMillis <= toMillis
                && (outcome.equals("in-progress")
                        || startMillis + (outageMillis == null ? 0 : outageMillis) >= fromMillis);
    }

    @Override
    public String toString() {
        return kind + " of " + group + " (epoch " + epoch + ") from " + from + (to.isEmpty() ? "" : " to " + to) + ", "
                + outcome + "; no writes" + (outageMillis == null ? "" : String.format(" for %,d ms", outageMillis))
                + " from " + Instant.ofEpochMilli(startMillis) + ": " + cause;
    }
}
