package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Asks a server that is being promoted whether it is writable, which the masters announce at least 100 ms later. It is
 * a thread of its own, so that a hung server cannot hold a borrower beyond its timeout.
 */
final class PromotionProbe extends Thread {
    private static final System.Logger LOG = System.getLogger(PromotionProbe.class.getName());

    private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(3);
    private static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final GroupRouter router;
    private final PrimaryRoute route;
    private final DriverSession.Opener opener;
    private final int timeoutMillis;

    private PromotionProbe(GroupAccess known, PrimaryRoute route) {
        super("ha-client probe " + known.settings.group);
        this.router = known.router;
        this.route = route;
        this.opener = known.opener;
        this.timeoutMillis = known.settings.waitMillis;
        setDaemon(true);
    }

    /** Starts a probe of the group, unless this route is no promotion or has one. */
    static void startOnce(GroupAccess known, PrimaryRoute route) {
        if (route.state == PrimaryRoute.State.PROMOTING && known.router.claimProbe(route)) {
            new PromotionProbe(known, route).start();
        }
    }

    /** True if this thread may connect to the route's primary before that is writable. */
    @SuppressWarnings("ReferenceEquality")
    static boolean isProbing(PrimaryRoute route) {
        return currentThread() instanceof PromotionProbe && ((PromotionProbe) currentThread()).route == route;
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public void run() {
        try (Connection connection =
                PrimaryConnector.openBefore(System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis), opener)) {
            connection.setNetworkTimeout(Runnable::run, timeoutMillis);
            // An open transaction could block the promotion.
            connection.setAutoCommit(true);
            while (router.current() == route) {
                if (SessionQueries.isWritable(connection)) {
                    router.onWritable(route);
                    return;
                }
                LockSupport.parkNanos(
                        Math.min(MAX_PAUSE_NANOS, MIN_PAUSE_NANOS + (System.nanoTime() - route.receivedNanos) / 20));
            }
        } catch (SQLException e) {
            LOG.log(Level.DEBUG, "Cannot probe " + route.primary + ", so the masters' announcement is awaited", e);
        }
    }
}
