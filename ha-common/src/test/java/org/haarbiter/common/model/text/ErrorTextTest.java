package org.haarbiter.common.model.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.UnknownHostException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileSystemException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLHandshakeException;
import org.junit.jupiter.api.Test;

class ErrorTextTest {
    @Test
    void keepsOrdinaryMessage() {
        assertThat(ErrorText.of(new IOException("cannot read a: b", new EOFException())))
                .isEqualTo("cannot read a: b");
        assertThat(ErrorText.of(new FileSystemException("/a", null, "No space left on device")))
                .isEqualTo("/a: No space left on device");
    }

    @Test
    void explainsMessageThatIsOnlyAPathOrHost() {
        assertThat(ErrorText.of(new AccessDeniedException("/a"))).isEqualTo("/a: permission denied");
        assertThat(ErrorText.of(new DirectoryNotEmptyException("/a"))).isEqualTo("/a: directory not empty");
        assertThat(ErrorText.of(new UnknownHostException("db-1"))).isEqualTo("db-1: unknown host");
    }

    @Test
    void describesExceptionWithoutMessage() {
        assertThat(ErrorText.of(new TimeoutException())).isEqualTo("timeout");
        assertThat(ErrorText.of(new EOFException())).isEqualTo("unexpected end of data");
        assertThat(ErrorText.of(new Exception())).isEqualTo("unknown error");
    }

    @Test
    void skipsWrappers() {
        assertThat(ErrorText.of(new ExecutionException(new UncheckedIOException(new AccessDeniedException("/a")))))
                .isEqualTo("/a: permission denied");
    }

    @Test
    void removesClassNamesThatALibraryHasCopied() {
        String message =
                "PKIX path building failed: sun.security.provider.certpath.SunCertPathBuilderException: no path";

        assertThat(ErrorText.of(new SSLHandshakeException(message))).isEqualTo("PKIX path building failed: no path");
    }
}
