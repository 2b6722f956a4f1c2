package org.haarbiter.bench.peers;

import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.haarbiter.testkit.cluster.FaultAndReturnRun;

/** Draws a report as SVG: a panel for each metric, with a bar for each row and fault. It has its own background, for dark pages. */
final class PeersChart {
    private static final int LABEL_WIDTH = 200;
    private static final int PANEL_WIDTH = 220;
    private static final int OUTAGE_WIDTH = 280;
    private static final int WIDTH = LABEL_WIDTH + OUTAGE_WIDTH + 2 * PANEL_WIDTH;
    private static final int LINE = 11;

    /** Colours that remain distinct with colour blindness (Okabe and Ito). */
    private static final List<String> COLOURS = List.of("#0072b2", "#e69f00", "#009e73", "#cc79a7");

    private final PeersReport report;
    private final List<String> faults;
    private final StringBuilder svg = new StringBuilder();
    private double maxOutage = 1;
    private double maxLost = 1;
    private double maxTwoWriters = 1;

    private PeersChart(PeersReport report) {
        this.report = report;
        this.faults = report.faults();
        for (PeerResult row : report.rows()) {
            for (String fault : faults) {
                measured(row, fault).ifPresent(result -> {
                    maxOutage = Math.max(maxOutage, outage(result));
                    maxLost = Math.max(maxLost, (double) result.lost());
                    maxTwoWriters = Math.max(maxTwoWriters, (double) result.twoWritersMillis());
                });
            }
        }
    }

    static String render(PeersReport report) {
        return new PeersChart(report).draw();
    }

    private Optional<PeerResult> measured(PeerResult row, String fault) {
        return report.find(row, fault).filter(result -> !result.runs().isEmpty());
    }

    private static double outage(PeerResult result) {
        return Objects.requireNonNullElse(result.outageMillis(), FaultAndReturnRun.FAILOVER_TIMEOUT.toMillis())
                .doubleValue();
    }

    private String draw() {
        heading(LABEL_WIDTH, 22, "Outage");
        heading(LABEL_WIDTH + OUTAGE_WIDTH, 22, "Acknowledged writes lost");
        heading(LABEL_WIDTH + OUTAGE_WIDTH + PANEL_WIDTH, 22, "Time with two writers");
        int y = 24;
        String servers = "";
        for (PeerResult row : report.rows()) {
            if (!row.servers().equals(servers)) {
                y += servers.isEmpty() ? 4 : 24;
                servers = row.servers();
                heading(12, y - 6, servers);
            }
            y += drawRow(row, y);
        }

        for (int i = 0; i < faults.size(); i++) {
            bar(12 + 90 * i, y + 11, 12, i, faults.get(i));
        }
        text(
                LABEL_WIDTH + OUTAGE_WIDTH,
                y + 19,
                "",
                "Shorter is better; linear scales. +: still growing when the run ended.");
        return """
                <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="10.5" fill="#1f2328">
                <title>Outage, acknowledged writes lost and time with two writers, by failover system and fault</title>
                <rect width="100%%" height="100%%" rx="6" fill="#fff"/>
                %s</svg>
                """.formatted(WIDTH, y + 30, svg);
    }

    /** Returns the row's height. */
    private int drawRow(PeerResult row, int top) {
        int height = Math.max(3, faults.size()) * LINE + 6;
        if (row.peer().equals(ArbiterPeer.NAME)) {
            svg.append("<rect y=\"%d\" width=\"%d\" height=\"%d\" fill=\"#eef3f8\"/>\n".formatted(top, WIDTH, height));
        }
        svg.append("<path d=\"M0 %dH%d\" stroke=\"#d0d7de\"/>\n".formatted(top, WIDTH));
        // A build suffix, as in 3.2.6-20, would run into the bars. The table has it.
        text(12, top + height / 2 - 2, " font-size=\"13\"", row.version().replaceFirst("(?<=\\d)-.*", ""));
        text(12, top + height / 2 + 12, " font-size=\"12\" fill=\"#59636e\"", row.settings());
        for (int i = 0; i < faults.size(); i++) {
            int y = top + 4 + i * LINE;
            PeerResult result = measured(row, faults.get(i)).orElse(null);
            if (result == null) {
                bar(LABEL_WIDTH, y, 0, i, "not run");
                continue;
            }
            int x = LABEL_WIDTH + OUTAGE_WIDTH;
            bar(LABEL_WIDTH, y, outage(result) / maxOutage * (OUTAGE_WIDTH - 100), i, result.outageText());
            bar(x, y, result.lost() / maxLost * (PANEL_WIDTH - 60), i, result.lostText());
            bar(
                    x + PANEL_WIDTH,
                    y,
                    result.twoWritersMillis() / maxTwoWriters * (PANEL_WIDTH - 60),
                    i,
                    result.twoWritersText());
        }
        return height;
    }

    private void bar(int x, int y, double length, int fault, String label) {
        int width = (int) Math.ceil(length);
        svg.append("<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\" fill=\"%s\"/>"
                .formatted(x, y, width, LINE - 2, COLOURS.get(fault % COLOURS.size())));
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
