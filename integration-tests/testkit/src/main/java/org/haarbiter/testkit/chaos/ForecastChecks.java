package org.haarbiter.testkit.chaos;

import java.util.List;
import java.util.Optional;
import org.haarbiter.common.api.SiteLossView.GroupForecast;

/** Pure comparisons of what the loss of a site did with what {@code hactl plan --lose-site} had predicted. */
final class ForecastChecks {
    private ForecastChecks() {}

    /**
     * Checks the outcome of a loss that has lasted until the group settled.
     *
     * @param promoted the members that became writable meanwhile, in order
     * @param acks as in {@link GroupForecast#acks}; empty if writes did not resume
     */
    static Optional<Violation> checkOutcome(String site, GroupForecast forecast, List<String> promoted, String acks) {
        boolean matches = acks.equals(forecast.acks())
                && (acks.isEmpty()
                        || (promoted.size() == (forecast.candidates().isEmpty() ? 0 : 1)
                                && forecast.candidates().containsAll(promoted)));
        return matches
                ? Optional.empty()
                : mismatch(
                        site,
                        forecast,
                        acks.isEmpty()
                                ? "writes stopped"
                                : "the promoted members were " + promoted + ", and the acks " + acks);
    }

    /** Checks a loss that was healed, or joined by another fault, before the group had to settle. */
    static Optional<Violation> checkBeginning(String site, GroupForecast forecast, List<String> promoted) {
        // A group may stop because no replica acknowledges for its new primary.
        return forecast.outcome().equals("stops") || forecast.candidates().containsAll(promoted)
                ? Optional.empty()
                : mismatch(site, forecast, "the promoted members were " + promoted);
    }

    private static Optional<Violation> mismatch(String site, GroupForecast forecast, String outcome) {
        return Optional.of(new Violation(
                Violation.Kind.MISPREDICTED,
                describe(site, forecast) + ", but " + outcome + ". The plan said: " + forecast.reason()));
    }

    static String describe(String site, GroupForecast forecast) {
        return "predicted without " + site + ": " + forecast.outcome()
                + (forecast.candidates().isEmpty() ? "" : " to " + String.join(" or ", forecast.candidates()))
                + (forecast.acks().isEmpty() ? "" : ", acks " + forecast.acks());
    }
}
