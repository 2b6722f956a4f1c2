package org.haarbiter.common.tls;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.spec.ECGenParameterSpec;
import java.util.Set;
import java.util.TreeSet;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;

/** The TLS files that {@code init} or {@code join} has created, and that the process itself keeps current. */
public record TlsDirectory(Path path) {

    /** This process's certificate, followed by its issuers. */
    public Path certificate() {
        return path.resolve("node.crt");
    }

    /** This process's private key. */
    public Path key() {
        return path.resolve("node.key");
    }

    /** The trusted root CAs. */
    public Path ca() {
        return path.resolve("ca.crt");
    }

    /** The latest {@link Roster}; absent before the first one. */
    public Path rosterFile() {
        return path.resolve("roster");
    }

    /** On a master: the certificate of the local {@code hactl}. */
    public Path clientCertificate() {
        return path.resolve("hactl.crt");
    }

    /** On a master: the key of the local {@code hactl}. */
    public Path clientKey() {
        return path.resolve("hactl.key");
    }

    /** On a SQL member: its database server's certificate, followed by the issuer and the key. */
    public Path databaseCertificate() {
        return path.resolve("database.pem");
    }

    /** On a SQL member: the CA of its group's database servers. */
    public Path databaseCa() {
        return path.resolve("database-ca.pem");
    }

    /** On a SQL member: the CRL of {@link #databaseCa}. */
    public Path databaseCrl() {
        return path.resolve("database-crl.pem");
    }

    /** The settings that use these files, with the default identity rules; see {@link TlsSettings#readForArbiter}. */
    public TlsSettings settings(@Nullable String cluster, @Nullable Path revokedSerialsFile) {
        return new TlsSettings(
                certificate(),
                key(),
                ca(),
                true,
                IdentityRules.DEFAULTS.withCluster(cluster),
                revokedSerialsFile,
                this);
    }

    /**
     * Reads the roster; empty if there is none yet.
     *
     * @throws SettingsException if the file is unreadable or invalid
     */
    public Roster roster() {
        try {
            return Roster.parse(Files.readString(rosterFile()));
        } catch (NoSuchFileException e) {
            return Roster.EMPTY;
        } catch (AccessDeniedException e) {
            throw new SettingsException(rosterFile() + ": permission denied (run as its owner or as root)", e);
        } catch (IOException | IllegalArgumentException e) {
            throw new SettingsException(
                    rosterFile() + ": " + ErrorText.of(e) + "; copy the file from another master or agent", e);
        }
    }

    /**
     * Stores the roster unless the stored one is at least as new. Revocations are never dropped, because masters that
     * were restored from a backup may lack some.
     */
    public void update(Roster roster) throws IOException {
        Roster stored = roster();
        if (roster.version() > stored.version()) {
            TreeSet<String> revoked = new TreeSet<>(stored.revokedKeys());
            revoked.addAll(roster.revokedKeys());
            write(
                    rosterFile(),
                    new Roster(roster.version(), roster.masters(), roster.removed(), revoked, roster.writeName())
                            .toText());
        }
    }

    /** Reads a key of this directory, which is first generated (P-256) if the file does not exist. */
    public KeyPair keyPair(Path file) throws IOException {
        if (!Files.exists(file)) {
            try {
                KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
                generator.initialize(new ECGenParameterSpec("secp256r1"));
                write(file, Pem.encode(generator.generateKeyPair()));
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException("every JDK has P-256", e);
            }
        }
        return Pem.readKeyPair(file);
    }

    /**
     * Atomically and durably replaces a file of this directory. The file belongs to the directory's owner even if root
     * writes it, and no other user can read it. Calls for the same file must not overlap.
     */
    public void write(Path file, String text) throws IOException {
        try (SecureDirectoryStream<Path> opened = open()) {
            PosixFileAttributes directory = attributes(opened);
            Path temp = Path.of(file.getFileName() + ".new");
            if (Files.exists(path.resolve(temp), LinkOption.NOFOLLOW_LINKS)) {
                opened.deleteFile(temp);
            }
            try (FileChannel channel = (FileChannel) opened.newByteChannel(
                    temp,
                    Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")))) {
                Channels.newOutputStream(channel).write(text.getBytes(StandardCharsets.UTF_8));
                PosixFileAttributeView view =
                        opened.getFileAttributeView(temp, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
                if (!view.getOwner().equals(directory.owner())) {
                    view.setGroup(directory.group());
                    view.setOwner(directory.owner());
                }
                channel.force(true);
            }
            opened.move(temp, opened, file.getFileName());
        }
        try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    /** Deletes a file of this directory, if it exists. */
    public void delete(Path file) throws IOException {
        try (SecureDirectoryStream<Path> opened = open()) {
            if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
                opened.deleteFile(file.getFileName());
            }
        }
    }

    /** The owner can replace the directory with a link at any time, so root must use one descriptor throughout. */
    @SuppressWarnings("StreamResourceLeak") // the caller closes it
    private SecureDirectoryStream<Path> open() throws IOException {
        Object expected = Files.readAttributes(path, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS)
                .fileKey();
        SecureDirectoryStream<Path> opened = (SecureDirectoryStream<Path>) Files.newDirectoryStream(path);
        try {
            if (!expected.equals(attributes(opened).fileKey())) {
                throw new IOException(path + " must be a directory, and not a link to one");
            }
            return opened;
        } catch (IOException e) {
            opened.close();
            throw e;
        }
    }

    private static PosixFileAttributes attributes(SecureDirectoryStream<Path> directory) throws IOException {
        return directory.getFileAttributeView(PosixFileAttributeView.class).readAttributes();
    }
}
