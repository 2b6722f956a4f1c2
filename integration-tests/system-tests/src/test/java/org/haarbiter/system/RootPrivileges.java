package org.haarbiter.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.haarbiter.testkit.VirtualNetwork;

/**
 * Skips tests that need root, with a reason that {@code scripts/test.sh} accepts only if the privilege is really
 * missing.
 */
public final class RootPrivileges {
    private static final int CAP_NET_ADMIN = 12;
    private static final int CAP_SYS_ADMIN = 21;

    private RootPrivileges() {}

    /** True if the tests run as root with CAP_SYS_ADMIN, which root lacks in an unprivileged container. */
    public static boolean canMount() {
        return isRoot() && hasCapability(CAP_SYS_ADMIN);
    }

    /** True if the tests have CAP_NET_ADMIN, without which an agent cannot reset connections. */
    public static boolean hasNetAdmin() {
        return hasCapability(CAP_NET_ADMIN);
    }

    private static boolean hasCapability(int number) {
        try (Stream<String> status = Files.lines(Path.of("/proc/self/status"))) {
            String effective = status.filter(line -> line.startsWith("CapEff:"))
                    .findFirst()
                    .orElseThrow();
            return new BigInteger(effective.substring("CapEff:".length()).strip(), 16).testBit(number);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean isRoot() {
        return "root".equals(System.getProperty("user.name"));
    }

    /**
     * Skips the calling test unless it runs as root.
     *
     * @param purpose completes the phrase "needs root, to ..."
     */
    public static void assumeRoot(String purpose) {
        assumeTrue(isRoot(), "needs root, to " + purpose);
    }

    /** As {@link #assumeRoot}, and also skips the test without CAP_SYS_ADMIN. */
    public static void assumeMounts(String purpose) {
        assumeRoot(purpose);
        assumeTrue(canMount(), "needs CAP_SYS_ADMIN, to " + purpose);
    }

    /**
     * Skips the calling test without root or CAP_SYS_ADMIN, and fails it if network namespaces cannot be created
     * despite them.
     */
    public static void assumeNetworkNamespaces() {
        assumeMounts("create network namespaces");
        assertThat(VirtualNetwork.unavailableReason())
                .as("why network namespaces cannot be created")
                .isEmpty();
    }
}
