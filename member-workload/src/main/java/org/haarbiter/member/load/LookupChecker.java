package org.haarbiter.member.load;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks lookups by account against the bindings in the same ledger. A response is valid if it may have been true at
 * some moment between the request, less the staleness that the response declared, and the response. Relies on the load
 * generator, which binds each pair of member and account at most once.
 */
public final class LookupChecker {
    private static final int MAX_EXAMPLES = 5;
    private static final long NEVER = Long.MAX_VALUE;

    /**
     * The result of the check.
     *
     * @param checked the lookups that returned a member or 404
     * @param wrong the lookups that returned a member that had never had the account
     * @param tooStale the lookups whose result was older than the response declared, or than the request allowed
     * @param failedWhileBound the failed lookups of bound accounts that any source could have served. This measures
     *     availability and is no violation
     * @param examples descriptions of the first violations
     */
    public record Result(int checked, int wrong, int tooStale, int failedWhileBound, List<String> examples) {
        /** Whether no violation was found. */
        public boolean passed() {
            return wrong == 0 && tooStale == 0;
        }

        @Override
        public String toString() {
            StringBuilder text = new StringBuilder(
                    String.format("%,d lookups by account, %,d wrong, %,d too stale", checked, wrong, tooStale));
            if (failedWhileBound > 0) {
                text.append(String.format("; %,d lookups of bound accounts failed", failedWhileBound));
            }
            examples.forEach(example -> text.append("\n    ").append(example));
            return text.toString();
        }
    }

    /** A member may have had the account from bindDue to unbindAcked, and had it from bindAcked to unbindDue. */
    private record Ownership(long member, long bindDue, long bindAcked, long unbindDue, long unbindAcked) {
        boolean covers(long fromMillis, long toMillis) {
            return bindAcked < fromMillis && unbindDue > toMillis;
        }
    }

    private final Map<String, List<Ownership>> ownershipsByAccount = new HashMap<>();
    private final List<String> examples = new ArrayList<>();
    private final long maxStalenessMillis;
    private final long outageStalenessMillis;
    private int checked;
    private int wrong;
    private int tooStale;
    private int failedWhileBound;

    LookupChecker(List<LedgerEntry> entries, long maxStalenessMillis, long outageStalenessMillis) {
        this.maxStalenessMillis = maxStalenessMillis;
        this.outageStalenessMillis = outageStalenessMillis;
        Map<String, LedgerEntry> unbinds = new HashMap<>();
        entries.stream()
                .filter(entry -> !entry.bind() && !entry.rejected())
                .forEach(entry -> unbinds.put(entry.bindingKey(), entry));
        for (LedgerEntry entry : entries) {
            if (entry.bind() && !entry.rejected()) {
                LedgerEntry unbind = unbinds.get(entry.bindingKey());
                ownershipsByAccount
                        .computeIfAbsent(entry.platform() + "/" + entry.account(), account -> new ArrayList<>())
                        .add(new Ownership(
                                entry.member(),
                                entry.dueMillis(),
                                entry.ok() ? entry.respondedMillis() : NEVER,
                                unbind == null ? NEVER : unbind.dueMillis(),
                                unbind != null && unbind.ok() ? unbind.respondedMillis() : NEVER));
            }
        }
    }

    /**
     * Checks all lookups in a ledger.
     *
     * @param entries the ledger's bindings, from {@link LedgerEntry#read}
     * @param maxStalenessMillis the highest staleness that a response may declare
     * @param outageStalenessMillis the same for a response that is marked as degraded
     */
    public static Result check(
            Path ledger, List<LedgerEntry> entries, long maxStalenessMillis, long outageStalenessMillis)
            throws IOException {
        LookupChecker checker = new LookupChecker(entries, maxStalenessMillis, outageStalenessMillis);
        Ledger.scan(ledger, entry -> {}, checker::add);
        return checker.result();
    }

    void add(Exchange lookup) {
        boolean primary = lookup.request() == Exchange.Kind.PRIMARY_LOOKUP;
        if (!primary && lookup.request() != Exchange.Kind.LOOKUP) {
            return;
        }
        long allowedMillis = primary ? 0 : lookup.degraded() ? outageStalenessMillis : maxStalenessMillis;
        long from = lookup.dueMillis() - lookup.stalenessMillis();
        long to = lookup.respondedMillis();
        List<Ownership> all = ownershipsByAccount.getOrDefault(lookup.account(), List.of());
        boolean found = lookup.status().equals("200");
        if (!found && !lookup.status().equals("404")) {
            failedWhileBound += !primary && all.stream().anyMatch(item -> item.covers(from, to)) ? 1 : 0;
            return;
        }
        checked++;
        Ownership returned = all.stream()
                .filter(item -> item.member() == lookup.member() && item.bindDue() <= to)
                .findFirst()
                .orElse(null);
        if (found && returned == null) {
            wrong++;
            describe(lookup, "that member had never had the account");
        } else if (lookup.stalenessMillis() > allowedMillis) {
            tooStale++;
            describe(lookup, "at most " + allowedMillis + " ms are allowed");
        } else if (returned != null && returned.unbindAcked() < from) {
            tooStale++;
            describe(lookup, "it was unbound " + (lookup.dueMillis() - returned.unbindAcked()) + " ms earlier");
        } else if (all.stream().anyMatch(item -> item.member() != lookup.member() && item.covers(from, to))) {
            tooStale++;
            describe(lookup, "the account was bound" + (found ? " to another member" : "") + " all that time");
        }
    }

    private void describe(Exchange lookup, String violation) {
        if (examples.size() < MAX_EXAMPLES) {
            examples.add(Instant.ofEpochMilli(lookup.dueMillis()) + " GET /accounts/" + lookup.account() + " returned "
                    + (lookup.member() == 0 ? lookup.status() : "member " + lookup.member()) + " with a staleness of "
                    + lookup.stalenessMillis() + " ms, but " + violation);
        }
    }

    Result result() {
        return new Result(checked, wrong, tooStale, failedWhileBound, List.copyOf(examples));
    }
}
