package org.haarbiter.agent.engine.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.text.ErrorText;

/** The file in which MySQL keeps its {@code server_uuid}. */
public final class ServerUuidFile {
    private static final String NAME = "auto.cnf";

    private ServerUuidFile() {}

    /** After {@link #delete}, true if the server has generated a new UUID. */
    public static boolean exists(Path dataDirectory) {
        return Files.exists(dataDirectory.resolve(NAME));
    }

    /**
     * Makes the server generate a new UUID at its next start. Call it before the server loses any transaction: under
     * the old UUID it would issue that GTID again, and a consumer of the binary log that has read the first transaction
     * would skip the second.
     *
     * <p>The server creates the new file itself, so its owner is right. A new UUID without a loss is harmless.
     */
    public static void delete(Path dataDirectory) throws EngineException {
        Path file = dataDirectory.resolve(NAME);
        try {
            DurableFiles.delete(file);
        } catch (IOException e) {
            throw new EngineException(
                    "cannot delete " + file + ", so the server would reuse GTIDs (" + ErrorText.of(e)
                            + "): let the agent write to the data directory, or delete the file manually",
                    e);
        }
    }
}
