package org.haarbiter.lab;

import java.io.IOException;
import java.util.Optional;
import org.haarbiter.words.Endpoint;

/** A client's way to find the primary, each time anew. Threads: one. */
interface Lookup extends AutoCloseable {

    /** The primary's address; empty if the queried server says that there is no primary. */
    Optional<Endpoint> primary() throws IOException;

    @Override
    void close();
}
