package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.transport.AddressCache;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Translates between a source's host name and the IP address that the server is given. Redis would resolve a name on
 * its main thread at every reconnect, so a hanging resolver would block it. The pair is saved for the next agent.
 * Thread-safe.
 */
final class SourceNames {
    private static final Logger LOG = LoggerFactory.getLogger(SourceNames.class);

    private record Source(HostPort name, HostPort address) {}

    private final StateFile file;
    private volatile @Nullable Source current;

    /** Still needed for responses that were sent before the source changed. */
    private volatile @Nullable Source previous;

    SourceNames(Path stateDirectory) {
        this.file = new StateFile(stateDirectory, "source-address");
        try {
            StateFile.Values values = file.read();
            if (values != null) {
                Source saved = new Source(HostPort.parse(values.text("name")), HostPort.parse(values.text("address")));
                current = saved;
                if (AddressCache.lastKnown(saved.name().host()).isEmpty()) {
                    AddressCache.put(saved.name().host(), AddressCache.get(saved.address(), 0));
                }
            }
        } catch (IOException | IllegalArgumentException e) {
            LOG.warn("ignoring {}: {}", file, ErrorText.of(e));
        }
    }

    /** The name of the source that the server reports; the argument if the agent did not resolve it. */
    @Nullable
    HostPort nameOf(@Nullable HostPort reported) {
        for (Source source : new Source[] {current, previous}) {
            if (source != null && source.address().equals(reported)) {
                return source.name();
            }
        }
        return reported;
    }

    /** Returns and records the address for {@code REPLICAOF}. Waits only for a name that has never been resolved. */
    HostPort select(HostPort name, long timeoutNanos) throws UnknownHostException {
        Source last = current;
        if (name.numeric() && last == null) {
            return name;
        }
        List<HostPort> addresses = name.numeric()
                ? List.of(name)
                : AddressCache.get(name, timeoutNanos).stream()
                        .map(InetAddress::getHostAddress)
                        .map(host -> new HostPort(host, name.port()))
                        .toList();
        if (last != null && last.name().equals(name) && addresses.contains(last.address())) {
            return last.address();
        }
        previous = last;
        current = new Source(name, addresses.get(0));
        // A failover must not wait for the disk.
        DaemonThreads.create("source-writer", this::save).start();
        return addresses.get(0);
    }

    private synchronized void save() {
        Source source = current;
        try {
            if (source != null) {
                file.write(Map.of("name", source.name(), "address", source.address()));
            }
        } catch (IOException e) {
            LOG.warn(
                    "cannot write {}, so the next agent will first report its source's IP address: {}",
                    file,
                    ErrorText.of(e));
        }
    }
}
