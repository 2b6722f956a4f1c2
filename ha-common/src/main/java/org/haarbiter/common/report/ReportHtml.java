package org.haarbiter.common.report;

import java.util.List;

/**
 * Renders a report as a self-contained page for browsers and mail clients. Mail clients drop scripts and SVG, block
 * images and may ignore style sheets, so charts are tables with coloured cells, and the layout uses attributes.
 */
public final class ReportHtml {
    private static final String BAR_COLOR = "#2f6fb3";
    private static final String ALARM_COLOR = "#c0392b";
    private static final String TRACK_COLOR = "#e3e8ee";

    private ReportHtml() {}

    /** Returns the page. All text is escaped. */
    public static String render(ReportDocument document) {
        StringBuilder page = new StringBuilder("""
                <!DOCTYPE html>
                <html lang="en">
                <head>
                <meta charset="utf-8">
                <meta name="viewport" content="width=device-width">
                <title>%s</title>
                <style>
                table { border-collapse: collapse; font-size: 14px }
                .data th, .data td { border-bottom: 1px solid #d8dee6; vertical-align: top }
                th { font-size: 12px; color: #5b6878 }
                </style>
                </head>
                <body style="font-family: system-ui, Arial, sans-serif; margin: 24px; color: #1d2733; background: #ffffff">
                """.formatted(escape(document.title())));
        appendElement(page, "h1", document.title());
        document.summary().forEach(sentence -> appendElement(page, "p", sentence));
        for (ReportDocument.Chart chart : document.charts()) {
            appendElement(page, "h2", chart.heading());
            page.append("<table cellpadding=\"3\" cellspacing=\"0\">\n");
            chart.bars().forEach(bar -> appendBar(page, bar));
            page.append("</table>\n");
        }
        for (ReportDocument.Section section : document.sections()) {
            appendElement(page, "h2", section.heading());
            if (section.rows().isEmpty()) {
                appendElement(page, "p", "None.");
                continue;
            }
            page.append("<table class=\"data\" cellpadding=\"5\" cellspacing=\"0\">\n");
            appendRow(page, "<th align=\"left\">", "</th>", section.columns());
            section.rows().forEach(row -> appendRow(page, "<td>", "</td>", row));
            page.append("</table>\n");
        }
        return page.append("</body>\n</html>\n").toString();
    }

    private static void appendBar(StringBuilder page, ReportDocument.Bar bar) {
        // Any value above zero is visible.
        int percent = bar.ratio() <= 0 ? 0 : (int) Math.max(1, Math.round(Math.min(1, bar.ratio()) * 100));
        page.append("<tr><td>").append(escape(bar.label())).append("</td><td>");
        page.append("<table role=\"presentation\" width=\"300\" cellpadding=\"0\" cellspacing=\"0\"><tr>");
        appendSegment(page, percent, bar.alarming() ? ALARM_COLOR : BAR_COLOR);
        appendSegment(page, 100 - percent, TRACK_COLOR);
        page.append("</tr></table></td><td>").append(escape(bar.text())).append("</td></tr>\n");
    }

    private static void appendSegment(StringBuilder page, int percent, String color) {
        if (percent > 0) {
            page.append("<td width=\"").append(percent).append("%\" bgcolor=\"").append(color);
            page.append("\" height=\"14\" style=\"font-size: 1px\">&nbsp;</td>");
        }
    }

    private static void appendRow(StringBuilder page, String open, String close, List<String> cells) {
        page.append("<tr>");
        cells.forEach(text -> page.append(open).append(escape(text)).append(close));
        page.append("</tr>\n");
    }

    private static void appendElement(StringBuilder page, String tag, String text) {
        page.append('<').append(tag).append('>').append(escape(text));
        page.append("</").append(tag).append(">\n");
    }

    private static String escape(String text) {
        return text.replace("&", "&amp;")
                .replace("<", "&lt;")
                .replace(">", "&gt;")
                .replace("\"", "&quot;");
    }
}
