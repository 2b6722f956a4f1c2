package org.haarbiter.master.report;

import java.time.DayOfWeek;
import java.time.LocalDate;
import java.time.Period;
import java.util.Locale;

/** The calendar period that a scheduled report covers. Weeks begin on Monday. */
public enum ReportSchedule {
    DAILY,
    WEEKLY,
    MONTHLY;

    String label() {
        return name().toLowerCase(Locale.ROOT);
    }

    Period length() {
        return switch (this) {
            case DAILY -> Period.ofDays(1);
            case WEEKLY -> Period.ofWeeks(1);
            case MONTHLY -> Period.ofMonths(1);
        };
    }

    /** The first day of the period that contains the day. */
    LocalDate firstDay(LocalDate day) {
        return switch (this) {
            case DAILY -> day;
            case WEEKLY -> day.with(DayOfWeek.MONDAY);
            case MONTHLY -> day.withDayOfMonth(1);
        };
    }
}
