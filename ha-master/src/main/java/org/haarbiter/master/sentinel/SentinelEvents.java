package org.haarbiter.master.sentinel;

import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.haarbiter.common.model.HostPort;

/**
 * Publishes the changes of the groups as Sentinel's events, in the format of "Pub/Sub messages" in its documentation. Jedis, ioredis and
 * go-redis act on {@code +switch-master}. Lettuce queries the replicas again only after an event, so each change of their list or their
 * flags needs one. Redisson and redis-py poll. Confined to the decision thread.
 */
final class SentinelEvents {
    private final BiConsumer<String, String> publisher;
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
            publisher.accept("+switch-master", group + " " + hostAndPort(previous) + " " + hostAndPort(primary));
        }
    }

    /** Announces how the members' flags differ from the last call for this group. */
    void announceMembers(SentinelGroup group) {
        SentinelGroup before = groups.put(group.name(), group);
        if (before == null || before.equals(group)) {
            return;
        }
        String primary = group.name() + " " + hostAndPort(group.primary());
        announceDown("master " + primary, before.down() && before.primary().equals(group.primary()), group.down());
        Map<HostPort, Boolean> wasDown = new HashMap<>();
        before.replicas().forEach(replica -> wasDown.put(replica.address(), replica.down()));
        for (SentinelGroup.Replica replica : group.replicas()) {
            String instance = "slave " + replica.address() + " " + hostAndPort(replica.address()) + " @ " + primary;
            Boolean down = wasDown.remove(replica.address());
            if (down == null) {
                publisher.accept("+slave", instance);
            }
            announceDown(instance, down != null && down, replica.down());
        }
        wasDown.remove(group.primary());
        if (!wasDown.isEmpty()) {
            // Sentinel forgets a replica only by SENTINEL RESET.
            publisher.accept("+reset-master", "master " + primary);
        }
    }

    private void announceDown(String instance, boolean wasDown, boolean down) {
        if (wasDown != down) {
            publisher.accept(down ? "+sdown" : "-sdown", instance);
        }
    }

    private static String hostAndPort(HostPort address) {
        return address.host() + " " + address.port();
    }
}
