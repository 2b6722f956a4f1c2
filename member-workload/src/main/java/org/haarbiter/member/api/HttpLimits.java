package org.haarbiter.member.api;

import java.util.Map;

/** The limits that the JDK's HTTP server puts on slow clients. */
public final class HttpLimits {
    private static final Map<String, String> PROPERTIES = Map.of(
            // Seconds: a client that trickles its request would hold one of the few threads for ever.
            "sun.net.httpserver.maxReqTime", "5",
            "sun.net.httpserver.maxRspTime", "30",
            // Lines of a request: any client of ours sends a handful.
            "sun.net.httpserver.maxReqHeaders", "50",
            // Bytes of them all: each of 300 threads would take 380 KB otherwise.
            "sun.net.httpserver.maxReqHeaderSize", "8192",
            // Headers and body are two writes: without this each answer waits 40 ms for a delayed acknowledgement.
            "sun.net.httpserver.nodelay", "true");

    private HttpLimits() {}

    /**
     * Sets the limits. Call it before the process's first server is made: the JDK reads them once, and offers no other way to set
     * them.
     *
     * @param maxConnections the most connections open at once; further connections are closed as they come
     */
    public static void set(int maxConnections) {
        PROPERTIES.forEach(HttpLimits::setIfAbsent);
        setIfAbsent("jdk.httpserver.maxConnections", Integer.toString(maxConnections));
        // It would close all idle ones beyond 200, and a client that is about to use one has to begin anew.
        setIfAbsent("sun.net.httpserver.maxIdleConnections", Integer.toString(maxConnections));
    }

    private static void setIfAbsent(String name, String value) {
        if (System.getProperty(name) == null) {
            System.setProperty(name, value);
        }
    }
}
