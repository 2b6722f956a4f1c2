package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.Durable;
import org.haarbiter.agent.process.ServerProcess;

/**
 * A MariaDB server's data directory, while a copy replaces its content. All changes are made as the directory's owner. Root would
 * follow links that an intruder on the server has planted, and write, delete and give away files elsewhere.
 */
final class DataDirectory {
    /** The prefix of the agent's own entries. The server ignores names that begin with a dot. */
    private static final String OWN = ".ha-arbiter-";

    /** The files that stay when the rest is replaced: they hold none of the server's data. */
    private static final String KEPT = ".*\\.(pem|crt|cer|key|flag)";

    private static final String BY_THE_BACKUP = "xtrabackup_.*|backup-my\\.cnf|mariadb_backup_.*";

    /**
     * The sed script that deletes all other options from backup-my.cnf: they could make mariadb-backup load plugins of the donor's
     * choice.
     */
    private static final String OTHER_OPTIONS =
            "/^(\\[mysqld\\]|innodb_(checksum_algorithm|data_file_path|log_file_size|page_size"
                    + "|undo_directory|undo_tablespaces|compression_level|buffer_pool_filename)=[^=]*)$/!d";

    private static final Path NOWHERE = Path.of("/dev/null");

    /** The most names in one command line, whose length is limited. */
    private static final int AT_ONCE = 500;

    private final Path data;
    private final Path incoming;
    private final Path before;
    private final String aim;
    private final long deadline;
    private final List<String> owner;

    /**
     * Finds the directory's owner.
     *
     * @param aim the text that begins each failure message
     */
    DataDirectory(Path data, Tools tools, String aim, long deadlineNanos) throws EngineException {
        this.data = data;
        this.incoming = data.resolve(OWN + "incoming");
        this.before = data.resolve(OWN + "before");
        this.aim = aim;
        this.deadline = deadlineNanos;
        try {
            Object user = Files.getAttribute(data, "unix:uid");
            this.owner = user.equals(ServerProcess.ownUser())
                    ? List.of()
                    : List.of(
                            tools.find("setpriv").toString(),
                            "--reuid=" + user,
                            "--regid=" + Files.getAttribute(data, "unix:gid"),
                            "--clear-groups",
                            "--");
        } catch (IOException e) {
            throw new EngineException(aim + ": looking whose " + data + " is: " + e, e);
        }
    }

    /** The directory that receives the copy. It must be on the data's file system, and the data directory may be a mount. */
    Path incoming() {
        return incoming;
    }

    /** The directory that holds the server's former data. */
    Path before() {
        return before;
    }

    /** The given command, wrapped so that it runs as the directory's owner. */
    List<String> asOwner(List<String> command) {
        List<String> whole = new ArrayList<>(owner);
        whole.addAll(command);
        return whole;
    }

    /** Runs a program as the directory's owner. */
    void run(String... command) throws EngineException {
        Tools.run(aim, asOwner(List.of(command)), NOWHERE, deadline);
    }

    /** Deletes what an earlier copy has left behind. */
    void tidy() throws EngineException {
        run("rm", "-rf", incoming.toString(), before.toString());
    }

    /** Creates the directory for the copy. */
    void expect() throws EngineException {
        run("mkdir", incoming.toString());
    }

    /** Prepares the received copy, so that a server can use it as its data. */
    void prepare(Path backup) throws EngineException {
        run("sed", "-i", "-E", OTHER_OPTIONS, incoming.resolve("backup-my.cnf").toString());
        run(backup.toString(), "--no-defaults", "--prepare", "--target-dir=" + incoming);
        // Neither program waits until its files are on the disk.
        run("sync", "-f", incoming.toString());
    }

    /** Deletes the server's data. */
    void clear() throws EngineException, IOException {
        inLots(List.of("rm", "-rf"), content(), List.of());
    }

    /** Puts the copy in the place of the server's data. */
    void replace() throws EngineException, IOException {
        run("mkdir", before.toString());
        inLots(List.of("mv"), content(), List.of(before.toString()));
        inLots(List.of("mv"), entries(incoming, BY_THE_BACKUP), List.of(data.toString()));
        run("rm", "-rf", incoming.toString());
        Durable.directory(data);
    }

    private List<String> content() throws IOException {
        return entries(data, "\\" + OWN + ".*|lost\\+found|" + KEPT);
    }

    private static List<String> entries(Path directory, String others) throws IOException {
        List<String> found = new ArrayList<>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
            for (Path entry : entries) {
                if (!String.valueOf(entry.getFileName()).matches(others)) {
                    found.add(entry.toString());
                }
            }
        }
        return found;
    }

    private void inLots(List<String> command, List<String> files, List<String> last) throws EngineException {
        for (int i = 0; i < files.size(); i += AT_ONCE) {
            List<String> whole = new ArrayList<>(command);
            whole.addAll(files.subList(i, Math.min(files.size(), i + AT_ONCE)));
            whole.addAll(last);
            run(whole.toArray(new String[0]));
        }
    }
}
