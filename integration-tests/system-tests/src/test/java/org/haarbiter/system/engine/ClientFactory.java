package org.haarbiter.system.engine;

import java.util.Set;
import org.haarbiter.testkit.DatabaseServer;

/** How an application reaches the servers of an engine. */
interface ClientFactory<S extends DatabaseServer> {

    /** One connection of an application. */
    interface Client extends AutoCloseable {
        /**
         * Adds a row.
         *
         * @param waitForReplica waits until a replica has it, where the server doesn't do so by itself
         */
        void write(long id, boolean waitForReplica) throws ClientException;

        @Override
        void close() throws ClientException;
    }

    Client connect(S server) throws ClientException;

    /** All rows, whether or not it takes writes. */
    Set<Long> rows(S server);
}
