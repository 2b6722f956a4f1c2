package org.haarbiter.common.os;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Root follows only its own links. */
class PathWalkTest {
    @TempDir
    Path directory;

    private Path create(String name, int mode) throws IOException {
        return Files.setAttribute(Files.createDirectory(directory.toRealPath().resolve(name)), "unix:mode", mode);
    }

    @Test
    void resolvesOwnLinksAndStopsAtASharedDirectory() throws IOException {
        Path own = create("own", 0755);
        Path shared = create("shared", 0775);
        Path link = Files.createSymbolicLink(own.resolve("link"), Path.of("../own"));
        assertThat(PathWalk.of(link.resolve("link")))
                .returns(PathWalk.Stop.END, PathWalk::stop)
                .returns(own, PathWalk::trusted);
        assertThat(PathWalk.of(link.resolve("../shared/file")))
                .returns(PathWalk.Stop.SHARED, PathWalk::stop)
                .returns(shared, PathWalk::part);
        Path loop = Files.createSymbolicLink(own.resolve("loop"), Path.of("loop"));
        assertThatThrownBy(() -> PathWalk.of(loop)).hasMessageContaining("too many levels");
    }

    @Test
    void rootTakesANewNameInAStickyDirectoryAtOnce() throws IOException {
        assumeTrue(System.getProperty("user.name").equals("root"), "needs root: only root changes its user");
        for (int mode : new int[] {01775, 01777}) {
            Path sticky = create("sticky" + mode, mode);
            assertThat(DirectoryOwner.become(sticky.resolve("master/raft"))).isEmpty();
            assertThat(PathWalk.of(sticky.resolve("master")).stop()).isEqualTo(PathWalk.Stop.END);
            assertThatThrownBy(() -> DirectoryOwner.become(sticky)).hasMessageContaining("other users can write it");
        }
    }
}
