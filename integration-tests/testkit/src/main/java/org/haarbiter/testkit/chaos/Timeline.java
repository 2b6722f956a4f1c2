package org.haarbiter.testkit.chaos;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;

/**
 * Records when an episode's faults happened, and draws them as SVG above its switches and the latency of each write.
 * Thread-safe.
 */
final class Timeline {
    private static final int LEFT = 70;
    private static final int PLOT_WIDTH = 900;
    private static final int ROW = 28;
    private static final int DECADE = 45;
    private static final List<String> DECADES = List.of("0.1 ms", "1 ms", "10 ms", "100 ms", "1 s", "10 s");
    private static final long LEAD_MILLIS = 1_000;

    /** Colours that remain distinct with colour blindness (Okabe and Ito). */
    private static final List<String> COLOURS = List.of("#0072b2", "#e69f00", "#009e73", "#cc79a7");

    /** Times are on the wall clock, as in the logs. */
    private record Bar(String label, String colour, long fromMillis, long toMillis) {}

    private final List<Bar> faults = new ArrayList<>();
    private final StringBuilder svg = new StringBuilder();
    private long startNanos;
    private long startMillis;
    private long endMillis;

    /** Marks time 0. */
    synchronized void start() {
        startNanos = System.nanoTime();
        startMillis = System.currentTimeMillis();
    }

    /** Time 0 on the wall clock. */
    synchronized long startMillis() {
        return startMillis;
    }

    synchronized long wallClockMillis(long nanos) {
        return startMillis + (nanos - startNanos) / 1_000_000;
    }

    /** Records that a fault begins now. The result records its end. */
    synchronized Runnable beginFault(String label) {
        int index = faults.size();
        Bar open = new Bar(label, "#d55e00", wallClockMillis(System.nanoTime()), Long.MAX_VALUE);
        faults.add(open);
        return () -> {
            synchronized (this) {
                faults.set(index, new Bar(label, open.colour(), open.fromMillis(), wallClockMillis(System.nanoTime())));
            }
        };
    }

    /** Marks the end, and returns the longest time without an acknowledgement since time 0, in ms. */
    synchronized double finish(List<Acknowledgement> acks) {
        endMillis = wallClockMillis(System.nanoTime());
        long previous = startMillis;
        long longest = 0;
        for (Acknowledgement ack :
                new WriteHistory(acks).between(startNanos, System.nanoTime()).acks()) {
            longest = Math.max(longest, wallClockMillis(ack.ackedNanos()) - previous);
            previous = wallClockMillis(ack.ackedNanos());
        }
        return (double) Math.max(longest, endMillis - previous);
    }

    synchronized String draw(
            List<? extends DatabaseServer> servers,
            List<Acknowledgement> acks,
            Set<Long> lost,
            List<SwitchView> switches) {
        List<Bar> bars = new ArrayList<>(faults);
        for (SwitchView view : switches) {
            bars.add(new Bar(
                    view.kind() + " to " + view.to() + ", " + view.outcome(),
                    "#555",
                    view.startedAtMillis(),
                    view.startedAtMillis() + Objects.requireNonNullElse(view.durationMillis(), 0L)));
        }
        int bottom = ROW * (bars.size() + 1) + DECADE * (DECADES.size() - 1);
        svg.setLength(0);
        append(
                "<svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' font-family='sans-serif' font-size='12'>",
                LEFT + PLOT_WIDTH + 30, bottom + 55);
        append("<rect width='100%%' height='100%%' fill='white'/>");
        drawAxes(bottom);
        for (int i = 0; i < bars.size(); i++) {
            Bar bar = bars.get(i);
            int from = x(bar.fromMillis());
            append(
                    "<rect x='%d' y='%d' width='%d' height='8' fill='%s'/>",
                    from, ROW * i + 20, Math.max(2, x(bar.toMillis()) - from), bar.colour());
            text(Math.min(from, PLOT_WIDTH - 150), ROW * i + 16, "black", bar.label());
        }
        for (int i = 0; i < servers.size(); i++) {
            text(LEFT + 90 * i, bottom + 42, COLOURS.get(i), servers.get(i).name());
        }
        text(
                LEFT + 380,
                bottom + 42,
                "black",
                "Acknowledged writes; black ones were lost. 0 s is " + Instant.ofEpochMilli(startMillis));
        List<HostPort> addresses = servers.stream().map(DatabaseServer::address).toList();
        for (Acknowledgement ack : acks) {
            long millis = wallClockMillis(ack.ackedNanos());
            double decades = Math.log10(Math.max(1, (ack.ackedNanos() - ack.sentNanos()) / 1e5));
            boolean isLost = lost.contains(ack.id());
            if (millis >= startMillis - LEAD_MILLIS) {
                append(
                        "<circle cx='%d' cy='%.0f' r='%s' fill='%s'/>",
                        x(millis),
                        bottom - DECADE * decades,
                        isLost ? "3" : "1.5",
                        isLost ? "black" : COLOURS.get(addresses.indexOf(ack.server())));
            }
        }
        return svg + "</svg>\n";
    }

    private void drawAxes(int bottom) {
        for (int i = 0; i < DECADES.size(); i++) {
            append("<path d='M%d %dh%d' stroke='#ddd'/>", LEFT, bottom - DECADE * i, PLOT_WIDTH);
            text(15, bottom - DECADE * i + 4, "black", DECADES.get(i));
        }
        long seconds = (endMillis - startMillis) / 1_000;
        for (long second = 0; second <= seconds; second += 1 + seconds / 15) {
            int x = x(startMillis + 1_000 * second);
            append("<path d='M%d 0V%d' stroke='#eee'/>", x, bottom);
            text(x - 8, bottom + 18, "black", second + " s");
        }
    }

    private int x(long millis) {
        long first = startMillis - LEAD_MILLIS;
        return LEFT + (int) (PLOT_WIDTH * (Math.max(first, Math.min(millis, endMillis)) - first) / (endMillis - first));
    }

    private void text(int x, int y, String colour, String text) {
        append("<text x='%d' y='%d' fill='%s'>%s</text>", x, y, colour, text);
    }

    @SuppressWarnings("AnnotateFormatMethod")
    private void append(String format, Object... values) {
        svg.append(String.format(Locale.ROOT, format, values)).append('\n');
    }
}
