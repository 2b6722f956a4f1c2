package org.haarbiter.agent.engine.mysql.client;

import java.io.IOException;
import java.net.ConnectException;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.ServerProbe;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.SqlProcessLocator;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The agent's local database server: its process, its socket and its TCP connections. Thread-safe. */
public final class LocalServer {
    private static final Logger LOG = LoggerFactory.getLogger(LocalServer.class);

    private final MysqlSettings settings;
    private final SqlDialect dialect;
    private final ChannelTls channelTls;
    private final SqlProcessLocator locator;
    private final ConnectionReset connectionReset;
    private final ExitHandler exitHandler;
    private final ServerMonitor<ServerProcess> monitor;
    private final ReentrantLock shutdownLock = new ReentrantLock();
    private final SocketAccount socketAccount;
    private volatile boolean adopted;
    private volatile boolean configInstalled;

    /** Creates the handle of a server that need not run yet. The probe is not called before the first observation. */
    public LocalServer(MysqlSettings settings, SqlDialect dialect, ServerProbe<ServerProcess> probe) {
        this.settings = settings;
        this.dialect = dialect;
        this.socketAccount = new SocketAccount(settings, dialect, shutdownLock);
        this.channelTls = new ChannelTls(settings.replicationTls());
        this.locator = new SqlProcessLocator(settings.socket(), settings.dataDirectory());
        this.connectionReset = new ConnectionReset(settings.address());
        this.exitHandler = new ExitHandler(settings.address(), connectionReset);
        this.monitor = new ServerMonitor<>(
                settings.address(),
                probe,
                settings.timeouts().probeTimeoutMillis(),
                settings.timeouts().busyTimeoutMillis(),
                settings.timeouts().diskTimeoutMillis());
    }

    public MysqlSettings settings() {
        return settings;
    }

    public SqlDialect dialect() {
        return dialect;
    }

    public ChannelTls channelTls() {
        return channelTls;
    }

    public SqlProcessLocator locator() {
        return locator;
    }

    public ConnectionReset connectionReset() {
        return connectionReset;
    }

    public ExitHandler exitHandler() {
        return exitHandler;
    }

    public ServerMonitor<ServerProcess> monitor() {
        return monitor;
    }

    /** The GRANT statements that give the agent's account everything it needs. */
    public String grantSql() {
        return dialect.grantSql(settings.agent().user());
    }

    /**
     * The server process that commands go to.
     *
     * @throws EngineException if the process is unknown or has exited
     */
    public ServerProcess process() throws EngineException {
        return monitor.requireAlive();
    }

    /**
     * Keeps a planned shutdown apart from a promotion, and from a repoint: MySQL 8.0 can hang if it is stopped during
     * START REPLICA. A change of accounts holds it too.
     */
    public ReentrantLock shutdownLock() {
        return shutdownLock;
    }

    public void markAdopted() {
        adopted = true;
    }

    public void markReleased() {
        adopted = false;
    }

    public void setConfigInstalled(boolean installed) {
        configInstalled = installed;
    }

    /** True if the agent has installed the settings that matter at the server's next start. */
    public boolean isConfigInstalled() {
        return configInstalled;
    }

    /** Logs in to another member's server as this server would as its replica. The deadline covers the login. */
    public MysqlConnection openRemoteSession(HostPort server, Credentials account, Deadline deadline)
            throws IOException, MysqlException {
        boolean mariadb = dialect == SqlDialect.MARIADB;
        try {
            SourceTlsVerifier verifier = SourceTlsVerifier.of(channelTls.current(), mariadb);
            try {
                return TcpSessions.open(server, verifier, account, deadline);
            } catch (MysqlException e) {
                if (verifier.usesTls() || e.kind() != MysqlException.Kind.REJECTED) {
                    throw e;
                }
                try {
                    // The server or the account may require encryption.
                    return TcpSessions.open(server, SourceTlsVerifier.encryptOnly(mariadb), account, deadline);
                } catch (MysqlException encrypted) {
                    if (e.code() == MysqlException.SECURE_TRANSPORT_REQUIRED) {
                        throw encrypted;
                    }
                    e.addSuppressed(encrypted);
                    throw e;
                }
            }
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot use replication-ca-file: " + e.getMessage(), e);
        }
    }

    /** True if probes and housekeeping may change the server. */
    public boolean isAdopted() {
        return adopted;
    }

    /** True if a process serves the data directory, or if that cannot be determined. */
    public boolean isRunning() {
        try {
            return locator.findByDataDirectory() > 0;
        } catch (IOException e) {
            LOG.warn("cannot check whether the server is running: {}", ErrorText.of(e));
            return true;
        }
    }

    /** Connects to the socket, unless that would make systemd start a server that is stopped or stopping. */
    public MysqlConnection connectSocket() throws IOException {
        ServerProcess current = monitor.server();
        if (current != null && current.pollExit() == null) {
            if (current.hasClosedInheritedListener()) {
                throw new ConnectException("process " + current.pid() + " no longer listens on " + settings.socket());
            }
        } else if (locator.listensWithoutServer(current == null || current.hasFullyExited() ? -1 : current.pid())) {
            throw new ConnectException("another process listens on " + settings.socket()
                    + ", and no mysqld or mariadbd for it runs in the agent's pid namespace");
        }
        return MysqlConnection.connect(
                settings.socket(), settings.agent().user(), settings.agent().password());
    }

    /**
     * The pid of the server at the other end of a logged-in session.
     *
     * @throws IOException if no process can be verified as that server
     */
    public int pidOf(MysqlConnection session, Deadline deadline) throws IOException, MysqlException {
        int peerPid = session.peerPid();
        if (SqlProcessLocator.isServer(peerPid)) {
            return peerPid;
        }
        String pidFile =
                session.run("SELECT @@global.pid_file", deadline).get(0).text(0, 0);
        int pid = locator.findByPidFile(pidFile);
        if (pid < 0) {
            throw new IOException("the server's process cannot be identified: " + settings.socket()
                    + " was not created by a visible mysqld or mariadbd, and " + pidFile
                    + " does not identify one that uses "
                    + settings.dataDirectory()
                    + ". Check data-directory, and run the agent as the server's user and in its pid namespace");
        }
        return pid;
    }

    /** Usable only on a server that has joined. */
    public SocketAccount socketAccount() {
        return socketAccount;
    }

    /**
     * A new, separate session with the process that serves the socket now. A joined server that has another member's
     * accounts, from a rebuild or a backup, first gets this host's password for the agent.
     */
    public MysqlConnection openSession(Deadline deadline) throws MysqlException {
        try {
            return ReconnectingMysqlConnection.openOnce(this::connectSocket, deadline);
        } catch (MysqlException e) {
            if (e.code() != MysqlException.ACCESS_DENIED
                    || !settings.replicationAccount().isManaged()) {
                throw e;
            }
            socketAccount.run(List.of(SqlAccounts.setAgentPassword(dialect, settings.agent())), deadline);
            return ReconnectingMysqlConnection.openOnce(this::connectSocket, deadline);
        }
    }

    public void kill(ServerProcess target, KillRequest request) throws EngineException {
        exitHandler.kill(target, request);
    }

    public int resetConnections() {
        return connectionReset.reset();
    }

    /**
     * Resets the server's outgoing connections to a remote port. Returns their number, or -1 if the agent cannot reset
     * connections.
     */
    public int resetOutgoing(int port, ServerProcess server) {
        int count = connectionReset.resetOutgoing(port, server);
        if (count > 0) {
            LOG.info("reset {} connections from the server to port {}", count, port);
        }
        return count;
    }

    public boolean canResetConnections() {
        return connectionReset.unavailable() == null;
    }
}
