package org.haarbiter.system.engine;

import java.util.Set;
import org.haarbiter.testkit.server.DatabaseServer;

/** Creates application connections to an engine's servers. */
interface ClientFactory<S extends DatabaseServer> {

    /** One connection of an application. */
    interface Client extends AutoCloseable {
        /**
         * Inserts a row.
         *
         * @param waitForReplica whether to wait until a replica has it, if the server does not wait automatically
         */
        void write(long id, boolean waitForReplica) throws ClientException;

        @Override
        void close() throws ClientException;
    }

    Client connect(S server) throws ClientException;

    /** All rows on the server, whether or not it is writable. */
    Set<Long> rows(S server);
}
