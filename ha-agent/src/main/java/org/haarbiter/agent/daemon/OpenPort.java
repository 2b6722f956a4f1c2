package org.haarbiter.agent.daemon;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Set;
import java.util.function.Function;
import org.haarbiter.http.HttpPort;
import org.haarbiter.http.HttpPort.Reply;
import org.haarbiter.http.HttpPort.Request;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.RequestRate;
import org.haarbiter.time.Ticker;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A port with pages of the agent that any client may read, within a rate limit. The agent's own thread is never asked. */
final class OpenPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(OpenPort.class);
    private static final int THREADS = 2;
    private static final Set<String> METHODS = Set.of("GET", "HEAD", "OPTIONS");
    private static final String TEXT = "text/plain; charset=utf-8";

    private final String name;
    private final Function<URI, Reply> pages;
    private final RequestRate rate;
    private final int perSecond;
    private final HttpPort port;

    /**
     * Listens at once.
     *
     * @param name the port's name in the log and in metrics
     * @param address the address to listen on; port 0 takes any free port
     * @param atOnce the largest burst of requests from one address; 1 or more
     * @param perSecond the number of further requests that an address may make each second; 1 or more
     * @param pages makes the page for a URI; called on any thread
     * @throws IOException if the address can't be bound; the message names the address
     */
    OpenPort(String name, InetSocketAddress address, int atOnce, int perSecond, Function<URI, Reply> pages)
            throws IOException {
        this.name = name;
        this.pages = pages;
        this.rate = new RequestRate(atOnce, perSecond);
        this.perSecond = perSecond;
        try {
            this.port = new HttpPort(name, address, null, THREADS, this::answer);
        } catch (IOException e) {
            throw new IOException(
                    name + ": can't listen on " + address.getHostString() + ":" + address.getPort() + ": "
                            + e.getMessage(),
                    e);
        }
    }

    /** The port it listens on. */
    int port() {
        return port.port();
    }

    /** The port's limits, with its refusals, for metrics. */
    PortLimits limits() {
        return port.limits();
    }

    private Reply answer(Request request) {
        String from = request.from().getAddress().getHostAddress();
        long now = Ticker.SYSTEM.nanos();
        if (!rate.take(from, now)) {
            limits().refused(PortLimits.Reason.RATE, from, "more than " + perSecond + " requests a second", now);
            return new Reply(429, TEXT, "more than " + perSecond + " requests a second\n");
        }
        if (!METHODS.contains(request.method())) {
            return new Reply(405, TEXT, "must be GET, HEAD or OPTIONS\n").with("Allow", "GET, HEAD, OPTIONS");
        }
        try {
            Reply page = pages.apply(request.uri());
            return request.method().equals("HEAD")
                    ? new Reply(page.status(), page.contentType(), ByteString.EMPTY, page.headers())
                    : page;
        } catch (RuntimeException e) {
            LOG.error("{}: {} can't be answered", name, request.uri().getPath(), e);
            return new Reply(500, TEXT, "the agent's log says why\n");
        }
    }

    @Override
    public void close() {
        port.close();
    }
}
