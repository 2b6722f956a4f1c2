package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLContext;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.common.transport.AddressCache;
import org.haarbiter.common.transport.HostNames;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens the agent's connections, and tracks their client IDs on the server. Thread-safe. */
final class RedisConnections {
    private static final Logger LOG = LoggerFactory.getLogger(RedisConnections.class);

    private final RedisSettings settings;
    private final @Nullable TlsContext tls;

    /** True if the server is on another host, so that the size of its replies must be limited. */
    private final boolean remote;

    private final @Nullable SSLContext remoteTls;
    private final RedisChangeLog changeLog = new RedisChangeLog();
    private final Set<Long> ownIds = ConcurrentHashMap.newKeySet();

    /**
     * Resolved once: a fence must not wait for a resolver, and a stale answer must not lead to another member's server.
     */
    private volatile @Nullable InetAddress localAddress;

    /**
     * Loads the TLS files, if any are configured.
     *
     * @throws org.haarbiter.common.settings.SettingsException if the TLS files cannot be used
     */
    RedisConnections(RedisSettings settings) {
        this.settings = settings;
        TlsSettings tlsSettings = settings.tls();
        this.tls = tlsSettings == null ? null : TlsContext.loadWithSharedKey(tlsSettings);
        this.remote = false;
        this.remoteTls = null;
    }

    /** Connects to a server on another host, with this TLS context instead of the settings'; null for plaintext. */
    RedisConnections(RedisSettings settings, @Nullable SSLContext remoteTls) {
        this.settings = settings;
        this.tls = null;
        this.remote = true;
        this.remoteTls = remoteTls;
    }

    /** Connects without logging in. */
    RedisConnection connect(long deadlineNanos) throws IOException {
        return new RedisConnection(this, openSocket(deadlineNanos).handshakeOrClose());
    }

    /** Connects, and leaves a TLS handshake to {@link RedisConnection#login}, which can resume it. */
    RedisConnection beginConnect(long deadlineNanos) throws RedisException {
        try {
            return new RedisConnection(this, openSocket(deadlineNanos));
        } catch (IOException e) {
            throw connectFailure(e);
        }
    }

    RedisException connectFailure(IOException cause) {
        return RedisException.lost("cannot connect to " + settings.address() + ": " + ErrorText.of(cause));
    }

    private ResumableSocket openSocket(long deadlineNanos) throws IOException {
        if (remote) {
            return ResumableSocket.connect(settings.address(), remoteTls, true, new ReplySizeLimit(), deadlineNanos);
        }
        TlsSettings tlsSettings = settings.tls();
        SSLContext context = null;
        if (tls != null) {
            tls.reload();
            context = tls.clientContext();
        }
        InetAddress resolved = localAddress;
        if (resolved == null) {
            try {
                resolved = HostNames.requireLocal(
                        settings.address(),
                        AddressCache.get(settings.address(), deadlineNanos - System.nanoTime())
                                .get(0));
            } catch (IOException e) {
                AddressCache.refresh(settings.address().host());
                throw e;
            }
            localAddress = resolved;
        }
        return ResumableSocket.beginConnect(
                settings.address(),
                resolved,
                context,
                tlsSettings != null && tlsSettings.verifyHost(),
                null,
                deadlineNanos);
    }

    /**
     * Connects to another server, without logging in.
     *
     * @param useTls true for TLS, which the settings must provide
     */
    RedisConnection connectTo(HostPort server, boolean useTls, long deadlineNanos) throws IOException {
        TlsSettings tlsSettings = settings.tls();
        SSLContext context = null;
        if (useTls && tls != null) {
            tls.reload();
            context = tls.clientContext();
        }
        return new RedisConnection(
                this,
                ResumableSocket.connect(
                        server,
                        context,
                        tlsSettings != null && tlsSettings.verifyHost(),
                        new ReplySizeLimit(),
                        deadlineNanos));
    }

    RedisChangeLog changeLog() {
        return changeLog;
    }

    boolean hasTls() {
        return tls != null;
    }

    /** Connects and logs in. */
    RedisConnection open(long deadlineNanos) throws RedisException {
        RedisConnection connection;
        try {
            connection = connect(deadlineNanos);
        } catch (IOException e) {
            throw connectFailure(e);
        }
        try {
            connection.login(deadlineNanos);
            return connection;
        } catch (RedisException e) {
            connection.close();
            throw e;
        }
    }

    /** The server's name for a command. */
    String commandName(String command) {
        return settings.renamedCommands().getOrDefault(command, command);
    }

    String user() {
        return settings.agent().user();
    }

    String password() {
        return settings.agent().password();
    }

    void onOpened(long id) {
        ownIds.add(id);
    }

    void onClosed(long id) {
        ownIds.remove(id);
    }

    /** The client IDs of the agent's own connections. */
    List<Long> ownIds() {
        return List.copyOf(ownIds);
    }

    void onCloseFailed(IOException e) {
        LOG.debug("closing a connection to {}: {}", settings.address(), ErrorText.of(e));
    }
}
