package org.haarbiter.bench.results;

import java.util.List;

/** Draws the comparison as SVG, with a bar for each row and fault. It has its own background, for dark pages. */
final class PeersChart {
    private static final int OUTAGE_X = 200;
    private static final int LOST_X = 470;
    private static final int PAUSE_X = 640;
    private static final int WIDTH = 940;
    private static final int OUTAGE_BAR = 210;
    private static final int LOST_BAR = 110;
    private static final int LINE = 11;
    private static final int ROW_HEIGHT = 3 * LINE + 6;

    /** Colours that remain distinct with colour blindness (Okabe and Ito), for the failures and the pause. */
    private static final List<String> COLOURS = List.of("#0072b2", "#e69f00", "#009e73", "#cc79a7");

    private final StringBuilder svg = new StringBuilder();
    private double maxOutage = 1;
    private double maxLost = 1;

    private PeersChart() {}

    /** Draws the rows with the defaults, then the tuned ones, and a caption that names their source. */
    static String render(List<Series> defaults, List<Series> tuned, String source) {
        PeersChart chart = new PeersChart();
        defaults.forEach(chart::extendScales);
        tuned.forEach(chart::extendScales);
        chart.heading(OUTAGE_X, 22, "Outage");
        chart.heading(LOST_X, 22, "Writes lost");
        chart.heading(PAUSE_X, 22, "A 1 s pause of the primary's host");
        int y = chart.drawRows("Tuned peers", tuned, chart.drawRows("Default settings", defaults, 6));
        for (int i = 0; i < Figures.FAILURES.size(); i++) {
            chart.bar(12 + 90 * i, y + 11, 12, i, Figures.FAILURES.get(i));
        }
        chart.text(290, y + 19, "", "Median outage and worst loss of three runs. " + source);
        chart.text(290, y + 34, "", "orchestrator and MHA have semi-sync, and no fencing script.");
        return """
                <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="10.5" fill="#1f2328">
                <title>Outage, acknowledged writes lost and the cost of a 1 s pause, by failover system</title>
                <rect width="100%%" height="100%%" rx="6" fill="#fff"/>
                %s</svg>
                """.formatted(WIDTH, y + 45, chart.svg);
    }

    private void extendScales(Series row) {
        for (String fault : Figures.FAILURES) {
            maxOutage = Math.max(maxOutage, row.median("/0/" + fault + "/outageMillis"));
            maxLost = Math.max(maxLost, row.max("/0/" + fault + "/lost"));
        }
    }

    /** Returns the position below the rows. */
    private int drawRows(String title, List<Series> rows, int top) {
        heading(12, top + 16, title);
        int y = top + 22;
        for (Series row : rows) {
            drawRow(row, y);
            y += ROW_HEIGHT;
        }
        return y;
    }

    private void drawRow(Series row, int top) {
        if (row.option("--peer").equals("arbiter")) {
            svg.append(
                    "<rect y=\"%d\" width=\"%d\" height=\"%d\" fill=\"#eef3f8\"/>\n".formatted(top, WIDTH, ROW_HEIGHT));
        }
        svg.append("<path d=\"M0 %dH%d\" stroke=\"#d0d7de\"/>\n".formatted(top, WIDTH));
        // A build suffix, as in 3.2.6-20, would run into the bars. The table has it.
        text(12, top + 17, " font-size=\"13\"", row.system().replaceFirst("(?<=\\d)-\\d.*", ""));
        text(12, top + 31, " fill=\"#59636e\"", row.servers() + ", " + row.option("--settings"));
        if (!row.isMeasured()) {
            text(OUTAGE_X, top + 23, "", Series.NOT_MEASURED);
            return;
        }
        for (int i = 0; i < Figures.FAILURES.size(); i++) {
            int y = top + 4 + i * LINE;
            double outage = row.median("/0/" + Figures.FAILURES.get(i) + "/outageMillis");
            double lost = row.max("/0/" + Figures.FAILURES.get(i) + "/lost");
            bar(OUTAGE_X, y, outage / maxOutage * OUTAGE_BAR, i, Series.seconds(outage));
            bar(LOST_X, y, lost / maxLost * LOST_BAR, i, Series.number(lost));
        }
        double pause = row.median("/0/pause/outageMillis");
        bar(PAUSE_X, top + 4, pause / maxOutage * OUTAGE_BAR, COLOURS.size() - 1, Series.seconds(pause));
        String effects = Figures.sideEffects(row, "pause");
        text(PAUSE_X, top + 27, "", effects.isEmpty() ? "no failover" : effects.substring("; ".length()));
    }

    private void bar(int x, int y, double length, int colour, String label) {
        int width = (int) Math.ceil(length);
        svg.append("<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\" fill=\"%s\"/>"
                .formatted(x, y, width, LINE - 2, COLOURS.get(colour)));
        text(x + width + 4, y + LINE - 3, "", label);
    }

    private void heading(int x, int y, String content) {
        text(x, y, " font-size=\"13\" font-weight=\"bold\"", content);
    }

    private void text(int x, int y, String attributes, String content) {
        svg.append("<text x=\"%d\" y=\"%d\"%s>%s</text>\n"
                .formatted(x, y, attributes, content.replace("&", "&amp;").replace("<", "&lt;")));
    }
}
