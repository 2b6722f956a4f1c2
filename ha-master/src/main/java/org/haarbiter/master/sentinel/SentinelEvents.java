package org.haarbiter.master.sentinel;

import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.haarbiter.common.model.HostPort;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes the changes of the groups as Sentinel's events, in the format of "Pub/Sub messages" in its documentation.
 * Jedis, ioredis and go-redis act on {@code +switch-master}. Lettuce queries the replicas again only after an event, so
 * each change of their list or their flags needs one. Redisson and redis-py poll. Confined to the decision thread.
 */
final class SentinelEvents {
    private static final Logger LOG = LoggerFactory.getLogger(SentinelEvents.class);

    /**
     * A client queries only once after an event. That fails without a quorum, and a client that was not connected gets
     * no event.
     */
    private static final long REPEAT_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final BiConsumer<String, String> publisher;
    private final TreeMap<String, Long> repeatedNanos = new TreeMap<>();
    private final TreeMap<String, HostPort> primaries = new TreeMap<>();
    private final TreeMap<String, SentinelGroup> groups = new TreeMap<>();

    /** The publisher gets the channel and the message of each event. */
    SentinelEvents(BiConsumer<String, String> publisher) {
        this.publisher = publisher;
    }

    /** Announces a writable primary, unless it is the group's first or has been announced. */
    void announcePrimary(String group, HostPort primary) {
        HostPort previous = primaries.put(group, primary);
        if (previous != null && !previous.equals(primary)) {
            announce("+switch-master", group + " " + hostAndPort(previous) + " " + hostAndPort(primary));
        }
    }

    /**
     * Announces how the members' flags differ from the last call for this group, and from time to time the replicas
     * that are still down.
     */
    void announceMembers(SentinelGroup group, long nowNanos) {
        announceChanges(group);
        if (group.replicas().stream().noneMatch(SentinelGroup.Replica::down)) {
            repeatedNanos.remove(group.name());
        } else if (nowNanos - repeatedNanos.computeIfAbsent(group.name(), name -> nowNanos) >= REPEAT_NANOS) {
            repeatedNanos.put(group.name(), nowNanos);
            group.replicas().stream()
                    .filter(SentinelGroup.Replica::down)
                    .forEach(replica -> publisher.accept("+sdown", instance(group, replica)));
        }
    }

    private void announceChanges(SentinelGroup group) {
        SentinelGroup before = groups.put(group.name(), group);
        if (before == null || before.equals(group)) {
            return;
        }
        String primary = group.name() + " " + hostAndPort(group.primary());
        announceDown("master " + primary, before.down() && before.primary().equals(group.primary()), group.down());
        Map<HostPort, Boolean> wasDown = new HashMap<>();
        before.replicas().forEach(replica -> wasDown.put(replica.address(), replica.down()));
        for (SentinelGroup.Replica replica : group.replicas()) {
            String instance = instance(group, replica);
            Boolean down = wasDown.remove(replica.address());
            if (down == null) {
                announce("+slave", instance);
            }
            announceDown(instance, down != null && down, replica.down());
        }
        wasDown.remove(group.primary());
        if (!wasDown.isEmpty()) {
            // Sentinel forgets a replica only by SENTINEL RESET.
            announce("+reset-master", "master " + primary);
        }
    }

    private void announceDown(String instance, boolean wasDown, boolean down) {
        if (wasDown != down) {
            announce(down ? "+sdown" : "-sdown", instance);
        }
    }

    private void announce(String channel, String message) {
        LOG.info("sentinel: {} {}", channel, message);
        publisher.accept(channel, message);
    }

    private static String instance(SentinelGroup group, SentinelGroup.Replica replica) {
        return "slave " + replica.address() + " " + hostAndPort(replica.address()) + " @ " + group.name() + " "
                + hostAndPort(group.primary());
    }

    private static String hostAndPort(HostPort address) {
        return address.host() + " " + address.port();
    }
}
