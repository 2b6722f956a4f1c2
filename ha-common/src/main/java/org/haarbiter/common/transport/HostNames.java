package org.haarbiter.common.transport;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.security.Security;
import org.haarbiter.common.model.HostPort;

/** Lookups of host names whose addresses change at a restart, as in containers. Thread-safe; every lookup blocks. */
public final class HostNames {
    private static final String REMEDY = "; correct the name, or try again when DNS has this host's address";

    private HostNames() {}

    /**
     * Makes the JVM cache answers and failures for 1 s, instead of 30 s and 10 s. Effective only before the first
     * lookup.
     */
    public static void limitCaching() {
        Security.setProperty("networkaddress.cache.ttl", "1");
        Security.setProperty("networkaddress.cache.negative.ttl", "1");
    }

    /**
     * Resolves an address that must be one of this host. An IP address is not checked.
     *
     * @throws IOException if the name does not resolve, or resolves to another host; the message is for operators
     */
    public static InetAddress requireLocal(HostPort address) throws IOException {
        InetAddress resolved;
        try {
            resolved = InetAddress.getByName(address.host());
        } catch (UnknownHostException e) {
            throw new IOException("own address " + address + ": the name cannot be resolved" + REMEDY, e);
        }
        return requireLocal(address, resolved);
    }

    /** Like {@link #requireLocal(HostPort)}, for an answer that is already known. Does not block. */
    public static InetAddress requireLocal(HostPort address, InetAddress resolved) throws IOException {
        if (address.numeric()) {
            return resolved;
        }
        try (Socket socket = new Socket()) {
            socket.bind(new InetSocketAddress(resolved, 0));
            return resolved;
        } catch (BindException e) {
            throw new IOException(
                    "own address " + address + ": the name resolves to " + resolved.getHostAddress()
                            + ", which is not an address of this host" + REMEDY,
                    e);
        }
    }
}
