package org.haarbiter.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mysql.cj.conf.ConnectionUrl;
import com.mysql.cj.conf.HostInfo;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Map;
import java.util.Properties;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientSettingsTest {
    /** The settings of a URL, as Connector/J reads it. */
    static ClientSettings parse(String url) throws SQLException {
        HostInfo host =
                ConnectionUrl.getConnectionUrlInstance(url, new Properties()).getMainHost();
        return new ClientSettings(new Endpoint(host.getHost(), host.getPort()), host.exposeAsProperties());
    }

    @Test
    void readsItsParametersAndIgnoresTheDrivers() throws SQLException {
        ClientSettings settings = parse(
                "jdbc:mysql://orders-rw.db.example/shop?a=1&haMasters=m1,[fd00::2]:26379&haPassword=x&haMode=NONE");
        assertThat(settings.group).isEqualTo("orders");
        assertThat(settings.masters).hasToString("[m1:7601, [fd00::2]:26379]");
        assertThat(settings.password).isEqualTo("x");
    }

    @Test
    void rejectsTheFailoverModesOfMariadbsDriver() {
        assertThatThrownBy(() -> DriverManager.getConnection(
                        "jdbc:mariadb://a-rw,b-rw/d?haMasters=m&socketFactory=" + MariadbSocketFactory.class.getName()))
                .hasMessageContaining("must have one host and no failover mode");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "a-rw/d?a=1                            | addresses, got ''",
                "a-rw/d?haMasters=m,                   | haMasters must be HOST or HOST:PORT, got ''",
                "a-rw/d?haMasters=m&hacommittable=a.b  | hacommittable is unknown",
                "a-rw/d?haMasters=m:99999              | got 'm:99999'",
                "10.0.1.5/d?haMasters=m                | haGroup must be the group's name",
                "a-rw/d?haMasters=m&haCluster=a.secret | haCluster must be 40 hexadecimal digits",
                "a-rw/d?haMaster=m                     | haMaster is unknown",
                "a-rw/d?haMasters=m&haWaitMillis=5s    | haWaitMillis must be 100 to 999999, got '5s'",
                "a-rw/d?haMasters=m&haCommitTable=t    | must be DATABASE.TABLE, got 't'",
            })
    void rejectsAnInvalidUrlWithoutQuotingAPassword(String url, String message) {
        Map.of("mysql", MysqlSocketFactory.class, "mariadb", MariadbSocketFactory.class)
                .forEach((driver, factory) -> assertThatThrownBy(
                                () -> DriverManager.getConnection("jdbc:" + driver + "://" + url
                                        + "&password=secret&haPassword=secret&socketFactory=" + factory.getName()))
                        .hasMessageContaining(message)
                        .hasMessageNotContaining("secret"));
    }
}
