package org.haarbiter.system.scripts;

import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Checkout;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The short form of the harm test: neither an adopted group nor its control has an error, a switch or an exit. */
@Tag("harm")
class HarmIT {
    static List<String> commands() {
        return Stream.of("mysql", "mariadb", "redis")
                .map(engine -> "harm --engine " + engine + " --seconds 4 --tables 1000 --json")
                .toList();
    }

    @ParameterizedTest
    @MethodSource("commands")
    void arbiterDoesNoHarm(String command) throws Exception {
        RootPrivileges.assumeMounts("mount a disk");
        ScriptRunner.run(Checkout.root(), "bench.sh " + command, 0);
    }
}
