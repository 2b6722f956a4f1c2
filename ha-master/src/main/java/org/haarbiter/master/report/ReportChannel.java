package org.haarbiter.master.report;

import java.io.IOException;
import org.haarbiter.common.api.ReportView;

/** A way to deliver reports. Thread-safe. */
interface ReportChannel {
    /** The timeout of each network operation, in ms. */
    int TIMEOUT_MILLIS = 30_000;

    /**
     * A report to deliver.
     *
     * @param id the same for every attempt by any leader, so that receivers can drop duplicates
     * @param name such as {@code daily report from 2026-03-01}
     * @param requestedFromMillis the period's start, which the audit log may not reach
     */
    record Delivery(String id, String name, long requestedFromMillis, ReportView report) {}

    /** The channel's section in the settings; also its name in the log and in metrics. */
    String name();

    /** The server's address, without secrets. */
    String server();

    /**
     * Blocks until the server has accepted the report.
     *
     * @throws IOException if it has not confirmed that; the message has no secrets
     * @throws org.haarbiter.common.settings.SettingsException if a file with credentials or certificates is unusable
     */
    void send(Delivery delivery) throws IOException, InterruptedException;
}
