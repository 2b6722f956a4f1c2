package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.haarbiter.testkit.ServerBinaries;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The files in conf/prometheus pass their tools' checks. {@link AlertsIT} runs them against a cluster. */
@Tag("operations")
class PrometheusIT {
    @Test
    @Tag("ci")
    void shippedConfigurationIsValid() throws IOException {
        assertThat(ServerBinaries.run("promtool", "check", "rules", file("rules.yml")))
                .contains("SUCCESS");
        assertThat(ServerBinaries.run(
                        "promtool", "test", "rules", file("rules_test.yml"), file("member-rules_test.yml")))
                .contains("SUCCESS");
        assertThat(ServerBinaries.run("promtool", "check", "config", "--syntax-only", file("prometheus.yml")))
                .contains("SUCCESS");
        assertThat(ServerBinaries.run("amtool", "check-config", file("alertmanager.yml")))
                .contains("SUCCESS");
    }

    @Test
    void onlyFaultsThatNeedAnOperatorPage() throws IOException {
        assertThat(ServerBinaries.run("promtool", "test", "rules", file("faults_test.yml")))
                .contains("SUCCESS");
    }

    private static String file(String name) {
        return PrometheusFixture.CONF.resolve(name).toAbsolutePath().toString();
    }
}
