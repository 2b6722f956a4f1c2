package org.haarbiter.master.report;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.master.core.reports.ReportState;

/**
 * Fits a straight line to the daily peaks of one resource by least squares, and finds where it reaches the limit. Pure.
 */
final class CapacityForecast {
    private static final double DAY_MILLIS = 86_400_000;
    private static final int MIN_DAYS = 5;
    private static final int HORIZON_DAYS = 365;

    /** The part of the variance that the line must explain (R squared). Below it, the growth may be noise. */
    private static final double MIN_FIT = 0.5;

    /**
     * A fall by this part of the limit is taken as an enlargement or a cleanup, which makes the earlier peaks useless.
     */
    private static final double RESTART_DROP = 0.1;

    /** A peak as a fraction of the limit, and its time in days from now. */
    private record Point(double day, double ratio) {}

    private CapacityForecast() {}

    static ReportView.Capacity of(
            String group, String member, ResourceUsage current, List<ReportState.DailyUsage> history, long nowMillis) {
        List<Point> points = points(group, current.resource(), history, nowMillis);
        Double growth = null;
        Long exhaustedAt = null;
        if (points.size() >= MIN_DAYS) {
            double meanDay = points.stream().mapToDouble(Point::day).average().orElseThrow();
            double meanRatio =
                    points.stream().mapToDouble(Point::ratio).average().orElseThrow();
            double dayVariance = 0;
            double ratioVariance = 0;
            double covariance = 0;
            for (Point point : points) {
                dayVariance += (point.day() - meanDay) * (point.day() - meanDay);
                ratioVariance += (point.ratio() - meanRatio) * (point.ratio() - meanRatio);
                covariance += (point.day() - meanDay) * (point.ratio() - meanRatio);
            }
            double slope = covariance / dayVariance;
            growth = slope;
            if (slope > 0 && slope * covariance >= MIN_FIT * ratioVariance) {
                double level = Math.max(current.ratio(), meanRatio - slope * meanDay);
                double days = Math.max(0, (1 - level) / slope);
                if (days <= HORIZON_DAYS) {
                    exhaustedAt = nowMillis + Math.round(days * DAY_MILLIS);
                }
            }
        }
        if (current.used() >= current.limit()) {
            exhaustedAt = nowMillis;
        }
        return new ReportView.Capacity(
                group,
                member,
                current.resource().label(),
                current.used(),
                current.limit(),
                points.size(),
                growth,
                exhaustedAt);
    }

    private static List<Point> points(
            String group, ResourceUsage.Resource resource, List<ReportState.DailyUsage> history, long nowMillis) {
        List<Point> points = new ArrayList<>();
        for (ReportState.DailyUsage day : history) {
            int peak =
                    day.groups().getOrDefault(group, ReportState.Peaks.UNKNOWN).of(resource);
            if (peak < 0) {
                continue;
            }
            double ratio = (double) peak / ReportState.Peaks.FULL;
            // Connections fall every weekend.
            if (resource != ResourceUsage.Resource.CONNECTIONS
                    && !points.isEmpty()
                    && points.getLast().ratio() - ratio >= RESTART_DROP) {
                points.clear();
            }
            points.add(new Point((day.timestampMillis() - nowMillis) / DAY_MILLIS, ratio));
        }
        return points;
    }
}
