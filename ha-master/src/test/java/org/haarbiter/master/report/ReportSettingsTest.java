package org.haarbiter.master.report;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReportSettingsTest {
    private static ReportSettings read(String yaml) {
        return SettingsReader.text("test", "reports: {" + yaml + "}")
                .read(root -> ReportSettings.read(root.section("reports")));
    }

    @Test
    void readsTargetAndHidesTheWebhooksPath() {
        assertThat(read("")).isEqualTo(ReportSettings.DEFAULTS);
        ReportSettings settings = read("target: 99.95, webhook: {url: 'https://example.com/s3cret'}");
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
            webhook: {url: 'https://me:s3cret@example.com'} | without a user name
            webhook: {url: 'http://example.com/s3cret', token-file: /missing} | requires an https URL
            """)
    void rejectsInvalidSettings(String yaml, String expected) {
        assertThatThrownBy(() -> read(yaml))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining(expected)
                .hasMessageNotContaining("s3cret");
    }
}
