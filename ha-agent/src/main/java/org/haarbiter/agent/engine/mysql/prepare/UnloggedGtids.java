package org.haarbiter.agent.engine.mysql.prepare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The GTIDs that a MariaDB server applied while {@code log_slave_updates} was off, as after a release. Its {@code gtid_binlog_state}
 * keeps an older GTID of that source, and {@code gtid_slave_pos} forgets the newer one at the next change of primary. The other members
 * would then appear to have errant transactions. Stored in the state directory, also across releases. Thread-safe.
 */
public final class UnloggedGtids {
    private static final Logger LOG = LoggerFactory.getLogger(UnloggedGtids.class);

    private final Path file;
    private volatile MariadbGtidSet gtids = MariadbGtidSet.parse("");

    UnloggedGtids(Path stateDirectory) {
        this.file = stateDirectory.resolve("unlogged-gtids");
        try {
            if (Files.exists(file)) {
                gtids = MariadbGtidSet.parse(Files.readString(file));
            }
        } catch (IOException | IllegalArgumentException e) {
            LOG.warn("cannot read {} ({}); other members may appear to have errant transactions", file, e.toString());
        }
    }

    /** Durably adds the {@code gtid_slave_pos} from which the server logs what it applies. */
    synchronized void add(String slavePosition) throws EngineException {
        MariadbGtidSet all = gtids.union(MariadbGtidSet.parse(slavePosition));
        if (!all.equals(gtids)) {
            try {
                DurableFiles.replace(file, all + "\n");
            } catch (IOException e) {
                throw new EngineException("cannot write " + file + ": " + e, e);
            }
            gtids = all;
        }
    }

    /** The server's position with its outdated GTIDs corrected. Never advances a domain, so it hides no restore. Does not block. */
    public MariadbGtidSet correct(MariadbGtidSet position) {
        MariadbGtidSet known = gtids;
        if (known.isEmpty()) {
            return position;
        }
        MariadbGtidSet corrected = position.union(known.conflictsWith(position));
        return corrected.newest().equals(position.newest()) ? corrected : position;
    }
}
