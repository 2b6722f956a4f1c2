package org.haarbiter.member.load;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.core.Account;

/**
 * One line of the ledger: a client's request and its response.
 *
 * @param dueMillis the wall-clock time for which the request was scheduled
 * @param respondedMillis when the last response arrived; the same as {@code dueMillis} if none did
 * @param bind true for a bind request, false for an unbind request
 * @param outcome {@code ok}, {@code rejected}, {@code unknown} if the result was never learned, or {@code sent}
 * @param version the member's version in the response; 0 if there was none
 */
public record LedgerEntry(
        long dueMillis,
        long respondedMillis,
        boolean bind,
        long member,
        String platform,
        String account,
        String token,
        String outcome,
        long version) {
    /** The request succeeded. */
    static final String OK = "ok";

    static final String REJECTED = "rejected";
    static final String UNKNOWN = "unknown";

    /** The request was sent. A later line has its result, unless the load generator was killed. */
    static final String SENT = "sent";

    private static final Set<String> OUTCOMES = Set.of(OK, REJECTED, UNKNOWN, SENT);
    private static final String EXPECTED_HINT = " (must be written by 'member load')";
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final ObjectReader READER = JSON.readerFor(LedgerEntry.class)
            .withFeatures(
                    DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES,
                    DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES);

    boolean ok() {
        return outcome.equals(OK);
    }

    /** Identifies the pair of member and account across requests. */
    String bindingKey() {
        return member + " " + platform + " " + account;
    }

    String toJson() {
        try {
            return JSON.writeValueAsString(this);
        } catch (IOException e) {
            throw new IllegalStateException("cannot serialize numbers and strings", e);
        }
    }

    /**
     * Reads a ledger.
     *
     * @throws SettingsException if the file is empty or has an invalid line, whose number the message gives
     */
    public static List<LedgerEntry> read(Path file) throws IOException {
        List<LedgerEntry> entries = new ArrayList<>();
        // Invalid UTF-8 fails as invalid JSON.
        try (BufferedReader in =
                new BufferedReader(new InputStreamReader(Files.newInputStream(file), StandardCharsets.UTF_8))) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                String error = file + ":" + (entries.size() + 1) + ": not a ledger entry" + EXPECTED_HINT;
                try {
                    LedgerEntry entry = READER.readValue(line);
                    if (entry == null
                            || !OUTCOMES.contains(entry.outcome())
                            || Account.validationError(entry.platform(), entry.account()) != null) {
                        throw new SettingsException(error, null);
                    }
                    entries.add(entry);
                } catch (JsonProcessingException e) {
                    throw new SettingsException(error, e);
                }
            }
        }
        if (entries.isEmpty()) {
            throw new SettingsException(file + " is empty" + EXPECTED_HINT, null);
        }
        return entries;
    }
}
