package org.haarbiter.client;

/** How a connection has reached its group. It keeps neither the connection nor its socket from being collected. */
final class GroupAccess {
    final GroupRouter router;
    final ClientSettings settings;

    /** See {@link RoutedSocket#waitMillis}. */
    final int waitMillis;

    final DriverSession.Opener opener;

    GroupAccess(RoutedSocket socket, DriverSession session) {
        this.router = socket.router;
        this.settings = socket.settings;
        this.waitMillis = socket.waitMillis;
        this.opener = session.opener();
    }
}
