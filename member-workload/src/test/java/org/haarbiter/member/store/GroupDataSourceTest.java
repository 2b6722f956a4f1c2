package org.haarbiter.member.store;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.member.dns.DnsResolver;
import org.junit.jupiter.api.Test;

class GroupDataSourceTest {
    @Test
    void asksTheConfiguredDnsServerIfNoMasterResponds() {
        HostPort closed = new HostPort("127.0.0.1", 1);
        GroupDataSource source = new GroupDataSource(
                new DnsResolver(List.of(closed)),
                new HostPort("a-rw.invalid", 3306),
                new Credentials("member", "x"),
                null);
        source.followPrimary(List.of(closed), null, "", "a");
        assertThatThrownBy(source::getConnection).hasMessageContaining("DNS server 127.0.0.1:1 did not respond");
    }
}
