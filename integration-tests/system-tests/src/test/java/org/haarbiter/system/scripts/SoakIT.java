package org.haarbiter.system.scripts;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Checkout;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One round of the soak test on each engine. The nightly workflow runs all ten. */
@Tag("soak")
class SoakIT {
    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb", "redis"})
    void pausesNeedNoOperator(String engine) throws Exception {
        RootPrivileges.assumeNetworkNamespaces();
        assertThat(ScriptRunner.run(Checkout.root(), "chaos.sh --engine " + engine + " --soak 20 --seed 1", 0))
                .contains("21 passed, 0 failed");
    }
}
