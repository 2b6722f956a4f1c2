package org.haarbiter.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.sql.SQLException;
import java.util.Properties;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientSettingsTest {
    @Test
    void passesOnlyTheOtherParametersToTheDriver() throws SQLException {
        Properties info = new Properties();
        info.setProperty("user", "shop");
        info.setProperty("haPassword", "from a property");
        ClientSettings settings = new ClientSettings(
                "jdbc:ha:mariadb://orders-rw.db.example/shop?a=1&haMasters=m1,[fd00::2]:26379&haPassword=x&b=%20",
                info);
        assertThat(settings.driverUrl).isEqualTo("jdbc:mariadb://orders-rw.db.example/shop?a=1&b=%20");
        assertThat(settings.group).isEqualTo("orders");
        assertThat(settings.masters).hasToString("[m1:7601, [fd00::2]:26379]");
        assertThat(settings.password).isEqualTo("from a property");
        assertThat(settings.propertiesFor(settings.name)).containsOnlyKeys("user", "socketFactory", "haServer");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "mysql://a-rw/d?                               | addresses, got ''",
                "mysql://a-rw/d?haMasters=m,                   | haMasters must be HOST or HOST:PORT, got ''",
                "mysql://a-rw/d?haMasters=m&hacommittable=a.b  | hacommittable is unknown",
                "mysql://a-rw/d?haMasters=m:99999              | got 'm:99999'",
                "mysql://a-rw,b-rw/d?haMasters=m               | have one host",
                "postgresql://a-rw/d?haMasters=m               | The URL must be",
                "mysql://10.0.1.5/d?haMasters=m                | haGroup must be the group's name",
                "mysql://a-rw/d?haMaster=m                     | haMaster is unknown",
                "mysql://a-rw/d?haMasters=m&haWaitMillis=5s    | haWaitMillis must be 100 to 999999, got '5s'",
                "mysql://a-rw/d?haMasters=m&haCommitTable=t    | must be DATABASE.TABLE, got 't'",
                "mysql://a-rw/d?haMasters=m&socketFactory=x    | socketFactory must not be set",
                "mysql://a-rw/d?haMasters=m&haPassword=secret% | invalid escape sequence",
            })
    void rejectsAnInvalidUrlWithoutQuotingAPassword(String url, String message) {
        assertThatThrownBy(() -> new ClientSettings("jdbc:ha:" + url + "&password=secret", new Properties()))
                .hasMessageContaining(message)
                .hasMessageNotContaining("secret");
    }
}
