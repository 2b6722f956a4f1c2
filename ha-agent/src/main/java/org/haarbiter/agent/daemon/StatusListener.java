package org.haarbiter.agent.daemon;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Set;
import java.util.function.Function;
import org.haarbiter.common.http.HttpListener;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RateLimiter;
import org.haarbiter.common.time.Ticker;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A rate-limited, unauthenticated HTTP listener for the agent's status pages. Requests never use the agent loop's
 * thread.
 */
final class StatusListener implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(StatusListener.class);
    private static final int THREADS = 2;
    private static final Set<String> METHODS = Set.of("GET", "HEAD", "OPTIONS");
    private static final String TEXT = "text/plain; charset=utf-8";

    private final String name;
    private final Function<Request, Reply> handler;
    private final RateLimiter rateLimiter;
    private final int perSecond;
    private final HttpListener listener;

    /**
     * Starts listening.
     *
     * @param name the listener's name in the log and in metrics
     * @param address the address to listen on; port 0 selects any free port
     * @param burst the maximum request burst from one address; 1 or more
     * @param perSecond the sustained request rate per address; 1 or more
     * @param handler builds the response; called on any thread
     * @throws IOException if the address cannot be bound; the message includes the address
     */
    StatusListener(String name, InetSocketAddress address, int burst, int perSecond, Function<Request, Reply> handler)
            throws IOException {
        this.name = name;
        this.handler = handler;
        this.rateLimiter = new RateLimiter(burst, perSecond);
        this.perSecond = perSecond;
        try {
            this.listener = new HttpListener(name, address, null, THREADS, this::respond);
        } catch (IOException e) {
            throw new IOException(
                    name + ": cannot listen on " + address.getHostString() + ":" + address.getPort() + ": "
                            + ErrorText.of(e),
                    e);
        }
    }

    /** The bound port. */
    int port() {
        return listener.port();
    }

    /** The listener's connection limits and rejection counts, for metrics. */
    ConnectionLimits limits() {
        return listener.limits();
    }

    private Reply respond(Request request) {
        String from = request.remoteAddress().getAddress().getHostAddress();
        long now = Ticker.SYSTEM.nanos();
        if (!rateLimiter.tryAcquire(from, now)) {
            limits().recordRejection(
                            ConnectionLimits.Reason.RATE, from, "more than " + perSecond + " requests a second", now);
            return new Reply(429, TEXT, "more than " + perSecond + " requests a second\n");
        }
        if (!METHODS.contains(request.method())) {
            return new Reply(405, TEXT, "must be GET, HEAD or OPTIONS\n").with("Allow", "GET, HEAD, OPTIONS");
        }
        try {
            Reply reply = handler.apply(request);
            return request.method().equals("HEAD")
                    ? new Reply(reply.status(), reply.contentType(), ByteString.EMPTY, reply.headers())
                    : reply;
        } catch (RuntimeException e) {
            LOG.error("{}: request for {} failed", name, request.uri().getPath(), e);
            return new Reply(500, TEXT, "internal error; see the agent's log\n");
        }
    }

    @Override
    public void close() {
        listener.close();
    }
}
