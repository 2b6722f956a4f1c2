package org.haarbiter.master.report;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReportSettingsTest {
    @TempDir
    Path directory;

    private ReportSettings read(String yaml) {
        return SettingsReader.text("test", "reports: {" + yaml + "}")
                .read(root -> ReportSettings.read(root.section("reports")));
    }

    @Test
    void readsTargetAndHidesTheWebhooksPath() throws IOException {
        assertThat(read("")).isEqualTo(ReportSettings.DEFAULTS);
        ReportSettings settings =
                read("target: 99.95, webhook: {" + urlFile("https://example.com/s3cret", "rw-------") + "}");
        assertThat(settings.targetPercent()).isEqualTo(99.95);
        assertThat(settings.toString()).contains("example.com").doesNotContain("s3cret");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            target: 100 | a percentage from 50 to 99.99999
            time-zone: Mars/Olympus | must be a time zone
            schedules: [hourly] | daily, weekly or monthly
            schedules: [daily] | requires a 'mail' or 'webhook' section
            mail: {server: 'mx:25', from: 'a@b', to: [dba]} | a mail address
            mail: {server: 'mx:25', from: 'a@b', to: ['a@b'], credentials-file: /missing} | must contain 'user' and 'password'
            mail: {server: 'mx:25', from: 'a@b', to: ['a@b'], credentials-file: /missing, encryption: none} | could be intercepted
            webhook: {url: 'https://example.com/s3cret'} | url-file: missing
            """)
    void rejectsInvalidSettings(String yaml, String expected) {
        assertThatThrownBy(() -> read(yaml))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining(expected)
                .hasMessageNotContaining("s3cret");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            https://example.com/s3cret | rw-r--r-- | chmod 600
            https://me:s3cret@example.com | rw------- | without a user name
            http://example.com/s3cret | rw------- | requires an https URL
            """)
    void rejectsAnExposedUrlOrToken(String url, String permissions, String expected) throws IOException {
        rejectsInvalidSettings("webhook: {token-file: /missing, " + urlFile(url, permissions) + "}", expected);
    }

    private String urlFile(String url, String permissions) throws IOException {
        return "url-file: "
                + Files.setPosixFilePermissions(
                        Files.writeString(directory.resolve("url"), url + "\n"),
                        PosixFilePermissions.fromString(permissions));
    }
}
