package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.transport.AddressCache;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SourceNamesTest {
    @Test
    void theNextAgentKnowsTheSourcesNameAndAddressWithoutALookup(@TempDir Path directory) throws Exception {
        HostPort name = new HostPort("source.invalid", 6379);
        HostPort address = new HostPort("192.0.2.1", 6379);
        AddressCache.put(name.host(), List.of(InetAddress.getByName(address.host())));
        SourceNames first = new SourceNames(directory);
        assertThat(first.nameOf(address)).isEqualTo(address);
        assertThat(first.select(name, 0)).isEqualTo(address);

        AddressCache.put(name.host(), List.of());
        Eventually.await("the file is written", Duration.ofSeconds(30))
                .until(() -> name.equals(new SourceNames(directory).nameOf(address)));
        assertThat(new SourceNames(directory).select(name, 0)).isEqualTo(address);
    }
}
