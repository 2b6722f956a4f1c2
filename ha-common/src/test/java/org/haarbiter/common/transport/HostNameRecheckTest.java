package org.haarbiter.common.transport;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.Test;

class HostNameRecheckTest {
    private static final InetSocketAddress ELSEWHERE = new InetSocketAddress("192.0.2.1", 7000);

    private final List<Runnable> lookups = new ArrayList<>();
    private final List<InetAddress> moves = new ArrayList<>();
    private final HostNameRecheck.Listener listener = (old, current) -> moves.add(current);

    private HostNameRecheck recheck(String host) {
        return new HostNameRecheck(new HostPort(host, 7000), lookups::add, 0);
    }

    @Test
    void reportsMoveOnlyIfNameLacksConnectedAddress() {
        HostNameRecheck recheck = recheck("localhost");
        InetSocketAddress local = new InetSocketAddress("localhost", 7000);
        recheck.startIfDue(local, SECONDS.toNanos(2), listener);
        lookups.get(0).run();
        assertThat(moves).isEmpty();

        recheck.startIfDue(ELSEWHERE, SECONDS.toNanos(4), listener);
        lookups.get(1).run();
        assertThat(moves).singleElement().matches(InetAddress::isLoopbackAddress);
    }

    @Test
    void waitsForIntervalAndForRunningLookup() {
        HostNameRecheck recheck = recheck("localhost");
        recheck.startIfDue(ELSEWHERE, SECONDS.toNanos(1), listener);
        assertThat(lookups).isEmpty();

        recheck.startIfDue(ELSEWHERE, SECONDS.toNanos(2), listener);
        recheck.startIfDue(ELSEWHERE, SECONDS.toNanos(60), listener);
        assertThat(lookups).hasSize(1);

        lookups.get(0).run();
        recheck.startIfDue(ELSEWHERE, SECONDS.toNanos(3), listener);
        assertThat(lookups).hasSize(1);
    }

    @Test
    void ignoresIpAddress() {
        recheck("192.0.2.2").startIfDue(ELSEWHERE, SECONDS.toNanos(2), listener);
        assertThat(lookups).isEmpty();
    }
}
