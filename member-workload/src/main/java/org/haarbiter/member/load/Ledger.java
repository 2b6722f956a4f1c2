package org.haarbiter.member.load;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.haarbiter.common.settings.SettingsException;

/** The file that the load generator writes. Each line is a {@link LedgerEntry} or an {@link Exchange} in JSON. */
final class Ledger {
    private static final String EXPECTED_HINT = " (must be written by 'member load')";
    private static final ObjectMapper JSON = new ObjectMapper()
            .enable(
                    DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES,
                    DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES);

    private Ledger() {}

    /**
     * Passes each line to the consumer of its type, so that a long ledger need not fit into memory.
     *
     * @throws SettingsException if the file is empty or has an invalid line, whose number the message gives
     */
    static void scan(Path file, Consumer<LedgerEntry> entries, Consumer<Exchange> exchanges) throws IOException {
        long lines = 0;
        // Invalid UTF-8 fails as invalid JSON.
        try (BufferedReader in =
                new BufferedReader(new InputStreamReader(Files.newInputStream(file), StandardCharsets.UTF_8))) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                lines++;
                String error = file + ":" + lines + ": not a ledger entry" + EXPECTED_HINT;
                try {
                    JsonNode node = JSON.readTree(line);
                    if (node.has("request")) {
                        exchanges.accept(JSON.treeToValue(node, Exchange.class));
                        continue;
                    }
                    LedgerEntry entry = node.isObject() ? JSON.treeToValue(node, LedgerEntry.class) : null;
                    if (entry == null || !entry.valid()) {
                        throw new SettingsException(error, null);
                    }
                    entries.accept(entry);
                } catch (JsonProcessingException e) {
                    throw new SettingsException(error, e);
                }
            }
        }
        if (lines == 0) {
            throw new SettingsException(file + " is empty" + EXPECTED_HINT, null);
        }
    }
}
