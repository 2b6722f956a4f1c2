package org.haarbiter.common.logging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LoggingTest {
    private static LogSettings read(String yaml) {
        return SettingsReader.text("file", yaml).read(root -> LogSettings.read(root.section("log")));
    }

    @Test
    void readsAndValidatesSettings() {
        assertThat(read("")).isEqualTo(new LogSettings(LogLevel.INFO, LogFormat.TEXT));
        assertThat(read("log: {level: debug, format: json}"))
                .isEqualTo(new LogSettings(LogLevel.DEBUG, LogFormat.JSON));
        assertThatThrownBy(() -> read("log: {level: loud, format: xml}"))
                .isInstanceOf(SettingsException.class)
                .hasMessage("file:1: log.level: loud (must be one of error, warning, info, debug)\n"
                        + "file:1: log.format: xml (must be one of text, json)");
    }

    @Test
    void mergeSelectsMoreVerboseLevelAndJson() {
        LogSettings quiet = new LogSettings(LogLevel.ERROR, LogFormat.JSON);
        LogSettings verbose = new LogSettings(LogLevel.DEBUG, LogFormat.TEXT);
        assertThat(quiet.merge(verbose))
                .isEqualTo(verbose.merge(quiet))
                .isEqualTo(new LogSettings(LogLevel.DEBUG, LogFormat.JSON));
    }

    @Test
    void streamIsJournalOnlyIfDeviceAndInodeMatch(@TempDir Path directory) throws IOException {
        Path journal = Files.createFile(directory.resolve("journal"));
        Object inode = Files.getAttribute(journal, "unix:ino");
        String variable = Files.getAttribute(journal, "unix:dev") + ":" + inode;

        assertThat(Logging.isJournal(variable, Files.createSymbolicLink(directory.resolve("2"), journal)))
                .isTrue();
        assertThat(Logging.isJournal(variable, Files.createFile(directory.resolve("redirected"))))
                .isFalse();
        assertThat(Logging.isJournal("0:" + inode, journal)).isFalse();
        assertThat(Logging.isJournal(variable, directory.resolve("closed"))).isFalse();
        assertThat(Logging.isJournal(null, journal)).isFalse();
    }
}
