package org.haarbiter.member.derived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.haarbiter.member.settings.MemberSettings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RedisCacheTest {
    /** The Sentinel port never responds, so the first thread is still connecting when the second one arrives. */
    @Test
    void auditThreadWaitsWhileAnotherConnects(@TempDir Path directory) throws Exception {
        try (ServerSocket sentinel = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
                DerivedStores stores = new DerivedStores(MemberSettings.read(Files.writeString(
                        directory.resolve("member.yaml"),
                        "site: a\ncaches: {a: {sentinels: ['127.0.0.1:%d'], group: cache}}"
                                .formatted(sentinel.getLocalPort()))))) {
            sentinel.setSoTimeout(60_000);
            RedisCache cache = stores.caches().values().iterator().next();
            Supplier<Throwable> audit = () -> catchThrowable(() -> cache.documents(List.of("1")));
            CompletableFuture<Throwable> first = CompletableFuture.supplyAsync(audit, Thread.ofPlatform()::start);
            Socket connecting = sentinel.accept();
            try (connecting) {
                assertThat(audit.get())
                        .isInstanceOf(DerivedStoreException.class)
                        .hasMessage(first.join().getMessage());
            }
        }
    }
}
