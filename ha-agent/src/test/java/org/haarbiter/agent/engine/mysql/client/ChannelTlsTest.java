package org.haarbiter.agent.engine.mysql.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.agent.engine.mysql.client.ReplicationTls.Mode;
import org.junit.jupiter.api.Test;

class ChannelTlsTest {
    private static final ReplicationTls ADOPTED = new ReplicationTls(Mode.VERIFIED, "/old.pem");

    @Test
    void automaticModeKeepsTheCaOfTheAdoption() {
        ChannelTls tls = adopted(new ReplicationTls(Mode.AUTOMATIC, null));

        assertThat(tls.current()).isEqualTo(ADOPTED);
        assertThat(tls.isAppliedTo(true, "/old.pem")).isTrue();
    }

    @Test
    void caFileInTheSettingsReplacesThatOfTheAdoption() {
        ChannelTls tls = adopted(new ReplicationTls(Mode.VERIFIED, "/new.pem"));

        assertThat(tls.isAppliedTo(true, "/old.pem")).isFalse();
        assertThat(tls.sourceOptions("SOURCE")).contains("SOURCE_SSL_CA='/new.pem'", "SOURCE_SSL_CRL=''");
    }

    @Test
    void serverDefaultEndsTheVerificationOfTheAdoption() {
        ChannelTls tls = adopted(new ReplicationTls(Mode.SERVER_DEFAULT, null));

        assertThat(tls.isAppliedTo(true, "/old.pem")).isFalse();
        assertThat(tls.sourceOptions("MASTER")).contains("MASTER_SSL_VERIFY_SERVER_CERT=0", "MASTER_SSL_CA=\'\'");
    }

    private static ChannelTls adopted(ReplicationTls configured) {
        ChannelTls tls = new ChannelTls(configured);
        tls.override(ADOPTED);
        return tls;
    }
}
