package org.haarbiter.common.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.haarbiter.common.os.DaemonCommandLine.Exit;
import org.haarbiter.common.os.DaemonCommandLine.Invocation;
import org.haarbiter.common.os.DaemonCommandLine.Run;
import org.haarbiter.common.os.DaemonCommandLine.Syntax;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DaemonCommandLineTest {
    private static final Path CONFIG = Path.of("a.yaml");

    private static Invocation parse(String line) {
        return new DaemonCommandLine(
                        "daemon",
                        "Usage\n",
                        new Syntax("check", null, null),
                        new Syntax("restore", "--dry-run", "BACKUP"))
                .parse(line.split(" ", -1));
    }

    @Test
    void acceptsCommandBeforeOrAfterOptions() {
        assertThat(parse("--config a.yaml")).isEqualTo(new Run("", CONFIG, false, null));
        assertThat(parse("check --config a.yaml"))
                .isEqualTo(parse("--config a.yaml check"))
                .isEqualTo(new Run("check", CONFIG, false, null));
        assertThat(parse("restore --config a.yaml --dry-run help"))
                .isEqualTo(new Run("restore", CONFIG, true, Path.of("help")));
    }

    @ParameterizedTest
    @ValueSource(strings = {"help", "help restore", "-h", "restore --help"})
    void printsHelp(String line) {
        assertThat(parse(line)).isEqualTo(new Exit(0, "Usage\n"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"version", "-V", "--version"})
    void printsVersion(String line) {
        assertThat(parse(line)).isEqualTo(new Exit(0, "daemon " + BuildVersion.VERSION + "\n"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            check                        | missing --config FILE (see 'daemon help')
            restore --config a           | missing BACKUP (see 'daemon help')
            check --config               | --config requires a value, the path of the settings (see 'daemon help')
            --config a --config b        | --config is given more than once (see 'daemon help')
            start --config a             | unknown command 'start' (must be check, restore, help or version)
            --config a --check           | unknown option '--check' (must be --config FILE)
            check --config a --dry-run   | unknown option '--dry-run' (must be --config FILE)
            restore --config a --force b | unknown option '--force' (must be --config FILE or --dry-run)
            restore --config a b c       | unexpected argument 'c' (see 'daemon help')
            """)
    void usageErrorNamesCauseAndRemedy(String line, String message) {
        assertThat(parse(line)).isEqualTo(new Exit(2, "daemon: " + message + "\n"));
    }
}
