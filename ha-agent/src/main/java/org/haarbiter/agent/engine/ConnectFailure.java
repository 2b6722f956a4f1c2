package org.haarbiter.agent.engine;

import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;

/** Builds operator messages for failed connections to another member's server. */
public final class ConnectFailure {
    private ConnectFailure() {}

    /**
     * Returns the cause and the remedy.
     *
     * @param listenSettings the names of the server settings that determine its listen address
     */
    public static String message(HostPort server, IOException e, String listenSettings) {
        if (e instanceof UnknownHostException) {
            return "cannot resolve host name " + server.host() + ": fix DNS, or 'address' in its agent's settings";
        }
        if (e instanceof SocketTimeoutException || e instanceof NoRouteToHostException) {
            return "no response from " + server + ": check firewalls, and 'address' in its agent's settings";
        }
        return e instanceof ConnectException
                ? "connection refused by " + server + ": check " + listenSettings
                        + ", and 'address' in its agent's settings"
                : "cannot connect to " + server + ": " + ErrorText.of(e);
    }
}
