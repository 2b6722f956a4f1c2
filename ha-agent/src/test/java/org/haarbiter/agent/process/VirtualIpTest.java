package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.UnknownHostException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VirtualIpTest {
    @ParameterizedTest
    @CsvSource({
        "10.0.1.255, 10.0.1.21, 8, true",
        "10.0.1.127, 10.0.1.21, 7, true",
        "10.0.1.254, 10.0.1.21, 8, false",
        "10.0.1.255, 10.0.1.21, 16, false",
        "10.0.2.255, 10.0.1.21, 8, false",
        "10.0.1.21, 10.0.1.20, 1, false",
        "2001:db8::ff, 2001:db8::21, 8, false"
    })
    void lastAddressOfAnIpv4SubnetIsItsBroadcastAddress(String address, String own, int hostBits, boolean expected)
            throws UnknownHostException {
        assertThat(VirtualIp.isSubnetBroadcast(InetAddress.getByName(address), InetAddress.getByName(own), hostBits))
                .isEqualTo(expected);
    }
}
