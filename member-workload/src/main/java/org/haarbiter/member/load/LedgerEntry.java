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
 * A line of the ledger: a client's request, and the answer to it.
 *
 * @param dueMillis when the request was to leave, by the clock
 * @param respondedMillis when the request's last answer came; the same as {@code dueMillis} if none did
 * @param bind true if the request was to bind the account, false if it was to take it from the member
 * @param outcome {@code ok}, {@code rejected}, {@code unknown} if the result was never learned, or {@code sent}
 * @param version the member's version in the answer; 0 if there was none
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
    /** The request was carried out. */
    static final String OK = "ok";

    static final String REJECTED = "rejected";
    static final String UNKNOWN = "unknown";

    /** The request was sent. Another line may give its result; none does if the load was killed. */
    static final String SENT = "sent";

    private static final Set<String> OUTCOMES = Set.of(OK, REJECTED, UNKNOWN, SENT);
    private static final String EXPECTED_HINT = " (must be what 'member load' has written)";
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final ObjectReader READER = JSON.readerFor(LedgerEntry.class)
            .withFeatures(
                    DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES,
                    DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES);

    boolean ok() {
        return outcome.equals(OK);
    }

    /** A key made of the account and its member; the same for all requests about them. */
    String bindingKey() {
        return member + " " + platform + " " + account;
    }

    String toJson() {
        try {
            return JSON.writeValueAsString(this);
        } catch (IOException e) {
            throw new IllegalStateException("numbers and texts only", e);
        }
    }

    /**
     * Reads a ledger.
     *
     * @throws SettingsException naming the line that isn't a ledger line, or if the file has no lines
     */
    public static List<LedgerEntry> read(Path file) throws IOException {
        List<LedgerEntry> entries = new ArrayList<>();
        // Whatever is no UTF-8 is no JSON either.
        try (BufferedReader in =
                new BufferedReader(new InputStreamReader(Files.newInputStream(file), StandardCharsets.UTF_8))) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                String error = file + ":" + (entries.size() + 1) + ": no line of a ledger" + EXPECTED_HINT;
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
