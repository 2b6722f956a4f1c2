package org.haarbiter.system.scripts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.List;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The README's first command works on fresh machines, without more privileges than the README asks for. */
@Tag("quick-start")
class QuickStartIT {
    private static final String DEMO = "scripts/demo.sh";

    /** Like a MySQL under Ubuntu's AppArmor profile, it reports its version but cannot create a data directory. */
    private static final String INSTALL_CONFINED_MYSQL = """
            cat >/usr/local/sbin/mysqld <<'EOF'
            #!/bin/sh
            [ "$1" != --version ] || exec echo 'mysqld  Ver 8.0.43 for Linux'
            echo "mysqld: Can't create directory (OS errno 13 - Permission denied)"
            exit 1
            EOF
            chmod +x /usr/local/sbin/mysqld
            """;

    private static final String NOTHING_IS_LEFT =
            "! pgrep --list-full 'java|named|mysqld|mariadbd|ld-linux' && ! ls -d /tmp/ha-arbiter-demo-[0-9]*";

    @BeforeEach
    void assumeContainerEngine() {
        assumeTrue(
                System.getenv("HA_DEBIAN_12_IMAGE") != null,
                "needs a container engine: "
                        + System.getenv().getOrDefault("HA_NO_CONTAINERS", "run scripts/test.sh --suite quick-start"));
    }

    @Test
    void userWhoseSudoOnlyInstallsPackagesOnDebian12() throws Exception {
        assertThat(run("12", "sudo-apt", DEMO))
                .containsPattern(summary("mysql") + "\\z")
                .doesNotContain("phases");
    }

    @Test
    void userOnDebian13GetsMariadbUntilMysqlCanBeFetched() throws Exception {
        assertThat(run("13", "sudo", "HA_DEBIAN_MIRROR=http://127.0.0.1:1/debian " + DEMO, DEMO))
                .contains("MySQL could not be installed, so the demo uses MariaDB.")
                .containsPattern(summary("mariadb"))
                .containsPattern(summary("mysql"));
    }

    @Test
    void rootOnDebian12GetsMariadbIfMysqlDoesNotStartAndWasNotRequested() throws Exception {
        assertThat(run("12", "root", INSTALL_CONFINED_MYSQL + DEMO, "! " + DEMO + " --engine mysql"))
                .containsOnlyOnce("MySQL could not be started, so the demo uses MariaDB.")
                .containsPattern(summary("mariadb"));
    }

    @Test
    void rootOnDebian13() throws Exception {
        assertThat(run("13", "root", DEMO, DEMO + " --heavy --verbose"))
                .containsPattern(summary("mysql"))
                .contains("phases", "1000 writes a second", " 0 wrong answers");
    }

    private static String summary(String engine) {
        return "load +200 writes a second, 3 " + engine
                + " servers .*\n +outage .*\n +lost writes +0 of .*\n +two writers +never\n";
    }

    /** Runs commands on one machine, and returns their standard output. */
    private static String run(String debian, String account, String... commands) throws Exception {
        CommandOutput output = CommandOutput.run(new ProcessBuilder(
                "timeout",
                "1200",
                Checkout.root().resolve("scripts/fresh-machine.sh").toString(),
                debian,
                account,
                String.join(" && ", commands) + " && " + NOTHING_IS_LEFT));
        System.out.println(output.combined());
        assertThat(output.exitCode())
                .as("the exit code of %s", List.of(commands))
                .isZero();
        return output.out();
    }
}
