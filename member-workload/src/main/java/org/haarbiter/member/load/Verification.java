package org.haarbiter.member.load;

/** The result of {@code member verify}. */
public record Verification(LedgerChecker bindings, LookupChecker.Result lookups) {
    /** Whether both checks passed. */
    public boolean passed() {
        return bindings.passed() && lookups.passed();
    }

    @Override
    public String toString() {
        return bindings + "; " + lookups;
    }
}
