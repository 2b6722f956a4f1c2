package org.haarbiter.bench.member;

import java.io.IOException;
import java.nio.file.Path;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;

/**
 * The member service and its stream consumer in one data centre of a {@link MemberFleet}.
 *
 * @param host the host of both processes, and of the centre's brokers and clients
 * @param settings the configuration file of both processes
 */
record MemberCentre(String site, Host host, HostPort listen, Path settings, ChildProcess service, ChildProcess consumer)
        implements AutoCloseable {
    String url() {
        return "http://" + listen;
    }

    @Override
    public void close() throws IOException {
        service.close();
        consumer.close();
    }
}
