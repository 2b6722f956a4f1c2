package org.haarbiter.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/** Skips tests that need root, with a reason that {@code scripts/test.sh} accepts from other users only. */
public final class Privileges {
    private Privileges() {}

    /** True if the tests run as root. */
    public static boolean isRoot() {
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

    /** Skips the calling test unless it runs as root, and fails it if root cannot create network namespaces. */
    public static void assumeNetworkNamespaces() {
        assumeRoot("create network namespaces");
        assertThat(NetworkLab.missing())
                .as("why network namespaces cannot be created")
                .isEmpty();
    }
}
