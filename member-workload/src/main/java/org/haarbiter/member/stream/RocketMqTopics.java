package org.haarbiter.member.stream;

import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.settings.MemberSettings;

/** The clients of all configured streams. Thread-safe. */
public final class RocketMqTopics implements AutoCloseable {
    private final Map<String, RocketMqTopic> byName = new TreeMap<>();

    /** Creates the clients. The brokers need not be reachable. */
    public RocketMqTopics(MemberSettings settings) throws DerivedStoreException {
        try {
            for (MemberSettings.Stream stream : settings.stores().streams()) {
                byName.put(stream.name(), new RocketMqTopic(stream));
            }
        } catch (DerivedStoreException e) {
            close();
            throw e;
        }
    }

    /** The streams by their names in the outbox; empty if there is none. */
    public Map<String, RocketMqTopic> all() {
        return Collections.unmodifiableMap(byName);
    }

    /** Creates the topics that are missing. */
    public void create() throws DerivedStoreException {
        for (RocketMqTopic topic : byName.values()) {
            topic.create();
        }
    }

    @Override
    public void close() {
        byName.values().forEach(RocketMqTopic::close);
    }
}
