package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.server.DatabaseServer;

/** Runs {@code ha-agent before-start}, as a server's systemd unit does. It affects only a crashed MySQL primary. */
public final class StartHook {
    /** The hook itself gives up after 30 s. */
    private static final int TIMEOUT_SECONDS = 120;

    private StartHook() {}

    /**
     * Runs the hook for a server that has exited, and waits for it.
     *
     * @throws IOException if the hook fails or times out
     */
    public static void run(DatabaseServer server) throws IOException, InterruptedException {
        await(start(server));
    }

    static Process start(DatabaseServer server) throws IOException {
        return new ProcessBuilder(
                        Checkout.launcher("ha-agent"),
                        "before-start",
                        server.dataDir().toString())
                .inheritIO()
                .start();
    }

    static void await(Process hook) throws IOException, InterruptedException {
        if (!hook.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS) || hook.exitValue() != 0) {
            hook.destroyForcibly();
            throw new IOException("ha-agent before-start failed");
        }
    }
}
