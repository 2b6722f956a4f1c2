package org.haarbiter.member.load;

import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.core.Account;

/**
 * A bind or unbind request in the {@link Ledger}, and its result after all retries.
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

    boolean valid() {
        return OUTCOMES.contains(outcome) && Account.validationError(platform, account) == null;
    }

    boolean rejected() {
        return outcome.equals(REJECTED);
    }

    /** Whether the service acknowledged the request. */
    public boolean ok() {
        return outcome.equals(OK);
    }

    /** Identifies the pair of member and account across requests. */
    String bindingKey() {
        return member + " " + platform + " " + account;
    }

    /**
     * Reads the last entry of each request in a ledger.
     *
     * @throws SettingsException if the file is empty or has an invalid line, whose number the message gives
     */
    public static List<LedgerEntry> read(Path file) throws IOException {
        Map<String, LedgerEntry> entries = new LinkedHashMap<>();
        Ledger.scan(file, entry -> entries.put(entry.token(), entry), exchange -> {});
        return List.copyOf(entries.values());
    }
}
