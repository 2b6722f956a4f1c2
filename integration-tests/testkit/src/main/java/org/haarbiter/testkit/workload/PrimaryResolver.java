package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.util.Optional;
import org.haarbiter.common.model.HostPort;

/** Looks up the current primary for a client, without caching. Not thread-safe. */
interface PrimaryResolver extends AutoCloseable {

    /** Returns the primary's address, or empty if the queried server reports no primary. */
    Optional<HostPort> primary() throws IOException;

    @Override
    void close();
}
