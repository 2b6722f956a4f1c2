package org.haarbiter.testkit;

import java.io.IOException;
import java.util.Optional;
import org.haarbiter.common.model.HostPort;

/** A client's way to find the primary, each time anew. Threads: one. */
interface PrimaryResolver extends AutoCloseable {

    /** The primary's address; empty if the queried server says that there is no primary. */
    Optional<HostPort> primary() throws IOException;

    @Override
    void close();
}
