package org.haarbiter.common.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Root writes into a directory that an unprivileged user controls. */
class TlsDirectoryTest {
    @TempDir
    Path directory;

    @Test
    void ignoresALinkThatReplacesTheDirectoryDuringAWrite() throws Exception {
        TlsDirectory files = new TlsDirectory(Files.createDirectory(directory.resolve("tls")));
        Path victim = Files.createDirectory(directory.resolve("victim"));
        Path moved = directory.resolve("moved");
        // Wins the race every time: the file's name is first used after the directory has been checked.
        Path racing = (Path) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Path.class}, (proxy, method, arguments) -> {
                    if (!Files.exists(moved)) {
                        Files.move(files.path(), moved);
                        Files.createSymbolicLink(files.path(), victim);
                    }
                    return method.invoke(files.rosterFile(), arguments);
                });
        files.write(racing, "text");
        assertThat(moved.resolve("roster")).hasContent("text");
        assertThatThrownBy(() -> files.write(files.ca(), "text")).hasMessageContaining("not a link");
        assertThat(victim).isEmptyDirectory();
    }

    @Test
    void replacesAFileForTheDirectorysOwner() throws Exception {
        assumeTrue(System.getProperty("user.name").equals("root"), "needs root: it changes the owner of a file");
        Files.setAttribute(directory, "unix:uid", 65_534);
        Files.setAttribute(directory, "unix:gid", 65_534);
        TlsDirectory files = new TlsDirectory(directory);
        files.write(files.ca(), "old");
        Files.createFile(directory.resolve("ca.crt.new"));
        files.write(files.ca(), "new");
        assertThat(files.ca()).hasContent("new");
        assertThat(Files.readAttributes(files.ca(), "unix:uid,gid,mode"))
                .containsEntry("uid", 65_534)
                .containsEntry("gid", 65_534)
                .containsEntry("mode", 0100600);
    }

    @Test
    void rootUsesNoKeyThroughAServiceUsersLink(@TempDir Path parent) throws IOException {
        assumeTrue(System.getProperty("user.name").equals("root"), "needs root: it changes a directory's owner");
        TlsDirectory victim = new TlsDirectory(Files.createDirectory(parent.resolve("victim")));
        victim.keyPair(victim.key());
        Path home = Files.setAttribute(Files.createDirectory(parent.resolve("home")), "unix:uid", 65_534);
        TlsDirectory linked = new TlsDirectory(Files.createSymbolicLink(home.resolve("tls"), victim.path()));
        TlsDirectory own = new TlsDirectory(home);
        assertThat(own.keyPair(own.clientKey()).getPublic())
                .isEqualTo(own.keyPair(own.clientKey()).getPublic());
        Files.createSymbolicLink(own.key(), victim.key());

        assertThatThrownBy(() -> own.keyPair(own.key())).hasMessageContaining("not a link");
        assertThatThrownBy(() -> linked.keyPair(linked.key())).hasMessageContaining("not a link");
        assertThatThrownBy(() -> linked.delete(linked.key())).hasMessageContaining("not a link");
        assertThat(victim.key()).exists();
    }
}
