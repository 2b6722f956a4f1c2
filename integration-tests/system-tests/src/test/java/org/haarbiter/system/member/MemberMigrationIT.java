package org.haarbiter.system.member;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.cluster.MigrationScenario;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs the migration demo: a managed group, two instances, clients, and faults during the copy. */
@Tag("servers")
class MemberMigrationIT {
    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("migration");

    @Test
    void migratesUnderLoadAndFaults() throws Exception {
        MigrationScenario.Report report = MigrationScenario.run(SHARED.workDir(), 20_000, System.out::println);

        System.out.println(report);
        assertThat(report.passed()).as("%s", report).isTrue();
    }
}
