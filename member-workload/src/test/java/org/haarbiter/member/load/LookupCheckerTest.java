package org.haarbiter.member.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LookupCheckerTest {
    private static final long BOUND_MILLIS = 2_000;

    /** The account moves from member 1 to member 2, and possibly on to member 4. Each request takes 100 ms. */
    private static final List<LedgerEntry> HISTORY = List.of(
            entry(1_000, true, 1, LedgerEntry.OK),
            entry(1_000, true, 3, LedgerEntry.REJECTED),
            entry(5_000, false, 1, LedgerEntry.OK),
            entry(6_000, true, 2, LedgerEntry.OK),
            entry(10_000, false, 2, LedgerEntry.UNKNOWN),
            entry(11_000, true, 4, LedgerEntry.SENT),
            entry(20_000, true, 5, LedgerEntry.OK));

    private static LedgerEntry entry(long due, boolean bind, long member, String outcome) {
        return new LedgerEntry(due, due + 100, bind, member, "app", "anna", "key", outcome, 2);
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "current member,                       LOOKUP,          3000, 1,    0, valid",
        "free before the first bind,           LOOKUP,           500, 0,    0, valid",
        "free during a bind,                   PRIMARY_LOOKUP,  1050, 0,    0, valid",
        "bound during a bind,                  PRIMARY_LOOKUP,  1050, 1,    0, valid",
        "bound during an unbind,               PRIMARY_LOOKUP,  5050, 1,    0, valid",
        "former member within the staleness,   LOOKUP,          6500, 1, 1400, valid",
        "free within the staleness,            LOOKUP,          6500, 0,  400, valid",
        "unknown unbind was not applied,       PRIMARY_LOOKUP, 15000, 2,    0, valid",
        "unknown unbind was applied,           PRIMARY_LOOKUP, 15000, 0,    0, valid",
        "bind without a response was applied,  PRIMARY_LOOKUP, 15000, 4,    0, valid",
        "unrelated member,                     LOOKUP,          3000, 9, 2000, wrong",
        "rejected member,                      LOOKUP,          1050, 3, 2000, wrong",
        "future member,                        LOOKUP,          5500, 2, 2000, wrong",
        "former member without a mark,         LOOKUP,          5500, 1,    0, stale",
        "former member beyond the staleness,   LOOKUP,          6500, 1, 1399, stale",
        "free beyond the staleness,            LOOKUP,          6500, 0,  399, stale",
        "staleness beyond the bound,           LOOKUP,          7000, 1, 2001, stale",
        "staleness although primary demanded,  PRIMARY_LOOKUP,  5500, 1, 1000, stale",
        "superseded after an unknown unbind,   LOOKUP,         25000, 2, 2000, stale"
    })
    void classifiesLookup(String name, Exchange.Kind kind, long due, long member, long staleness, String expected) {
        LookupChecker checker = new LookupChecker(HISTORY, BOUND_MILLIS, 2 * BOUND_MILLIS);
        checker.add(
                new Exchange(kind, due, due + 10, member == 0 ? "404" : "200", "app/anna", member, staleness, false));
        checker.add(new Exchange(kind, due, due + 10, "503", "app/anna", 0, 0, false));

        LookupChecker.Result result = checker.result();
        assertThat(result.checked()).isOne();
        assertThat(result.wrong()).as(name).isEqualTo(expected.equals("wrong") ? 1 : 0);
        assertThat(result.tooStale()).as(name).isEqualTo(expected.equals("stale") ? 1 : 0);
        assertThat(result.passed()).isEqualTo(expected.equals("valid"));
    }

    @ParameterizedTest
    @CsvSource({"LOOKUP, 3000, 1", "LOOKUP, 5500, 0", "PRIMARY_LOOKUP, 3000, 0"})
    void countsFailedLookupsOfBoundAccounts(Exchange.Kind kind, long due, int expected) {
        LookupChecker checker = new LookupChecker(HISTORY, BOUND_MILLIS, BOUND_MILLIS);
        checker.add(new Exchange(kind, due, due + 10, "503", "app/anna", 0, 0, false));

        assertThat(checker.result().failedWhileBound()).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"LOOKUP, 4000, true", "LOOKUP, 4001, false", "LOOKUP, 2500, false", "PRIMARY_LOOKUP, 4000, false"})
    void degradedResponseHasItsOwnBound(Exchange.Kind kind, long staleness, boolean valid) {
        LookupChecker checker = new LookupChecker(HISTORY, BOUND_MILLIS, 2 * BOUND_MILLIS);
        checker.add(new Exchange(kind, 8_000, 8_010, "200", "app/anna", 1, staleness, true));

        assertThat(checker.result().passed()).isEqualTo(valid);
    }
}
