package org.haarbiter.member.stream;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Collectors;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.PullResult;
import org.apache.rocketmq.client.consumer.PullStatus;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.exception.RemotingException;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;
import org.haarbiter.member.copies.Outlet;
import org.haarbiter.words.Endpoint;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A topic of RocketMQ. A message is a document: its key is the id, its property {@value #VERSION} the version, its body JSON. Each
 * reader gives the position to read from, so the brokers remember no positions. Messages may come twice, and in any order. For any
 * thread.
 */
// The other consumer reads ahead and keeps places of its own, which would be wrong after a copy has lost something.
@SuppressWarnings("deprecation")
public final class RocketStream implements Outlet, Topic, AutoCloseable {
    static final String VERSION = "version";

    private static final Logger LOG = LoggerFactory.getLogger(RocketStream.class);

    private static final int SEND_MILLIS = 1_000;
    private static final int READ_MILLIS = 3_000;

    /** The interval at which routes are refreshed. By default they may be 30 s old, and a new master broker isn't found for that long. */
    private static final int ROUTES_MILLIS = 500;

    /** How long all copies of a process share one answer about the ends of the parts. */
    private static final long ENDS_NANOS = 100_000_000;

    /** The longest time until a new part is found. */
    private static final long PARTS_NANOS = 5_000_000_000L;

    private static final int QUEUES = 4;
    private static final int REMEMBERED = 100_000;

    /** The most messages in one batch. This stays below the brokers' limit of 4 MB for a batch. */
    private static final int AT_ONCE = 500;

    private interface Request<T> {
        T send() throws MQClientException, RemotingException, MQBrokerException, InterruptedException;
    }

    private final String topic;
    private final DefaultMQProducer producer;
    private final DefaultMQPullConsumer consumer;

    /** The versions that this process has sent, the newest only, so that they needn't be sent again. */
    private final Map<String, Long> sent = new LinkedHashMap<>();

    private volatile Map<String, MessageQueue> parts = Map.of();
    private long partsNanos = System.nanoTime();
    private Ends ends = new Ends(Map.of(), 0);
    private long endsNanos = System.nanoTime();

    /** Creates the stream without connecting yet. */
    public RocketStream(MemberSettings.Stream settings) throws CopyException {
        this.topic = settings.topic();
        String servers = settings.nameServers().stream().map(Endpoint::toString).collect(Collectors.joining(";"));
        String instance = UUID.randomUUID().toString();
        this.producer = new DefaultMQProducer("members");
        producer.setNamesrvAddr(servers);
        producer.setInstanceName(instance);
        producer.setSendMsgTimeout(SEND_MILLIS);
        producer.setPollNameServerInterval(ROUTES_MILLIS);
        this.consumer = new DefaultMQPullConsumer("members-feed");
        consumer.setNamesrvAddr(servers);
        consumer.setInstanceName(instance + "-feed");
        consumer.setPollNameServerInterval(ROUTES_MILLIS);
        ask("start", () -> {
            producer.start();
            consumer.start();
            return topic;
        });
    }

    private <T> T ask(String what, Request<T> request) throws CopyException {
        try {
            return request.send();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CopyException("topic " + topic + ": " + what + " was interrupted", e);
        } catch (MQClientException | RemotingException | MQBrokerException e) {
            Throwable cause = e;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            // Its messages go on with links to web pages.
            String said = String.valueOf(cause.getMessage()).split("\n", 2)[0];
            throw new CopyException("topic " + topic + ": " + what + ": " + said, e);
        }
    }

    /**
     * Creates the topic if it is missing. An existing topic keeps its queues, since somebody may have added more. Copies should know of
     * the topic some seconds before its first message.
     */
    public void create() throws CopyException {
        if (exists()) {
            return;
        }
        Object unused = ask("create", () -> {
            producer.createTopic("TBW102", topic, QUEUES, Map.of());
            return topic;
        });
    }

    private boolean exists() {
        try {
            return !consumer.fetchSubscribeMessageQueues(topic).isEmpty();
        } catch (MQClientException e) {
            // Making it says why, where that isn't all.
            LOG.debug("topic {} isn't there", topic, e);
            return false;
        }
    }

    @Override
    public boolean complete() {
        return true;
    }

    @Override
    public void put(Collection<Entry> members) throws CopyException {
        List<Entry> all = List.copyOf(members);
        for (int i = 0; i < all.size(); i += AT_ONCE) {
            List<Entry> some = all.subList(i, Math.min(all.size(), i + AT_ONCE));
            List<Message> messages = some.stream().map(this::message).toList();
            SendStatus status =
                    ask("send", () -> producer.send(messages, SEND_MILLIS)).getSendStatus();
            if (status != SendStatus.SEND_OK) {
                throw new CopyException("topic " + topic + ": send: " + status);
            }
            synchronized (sent) {
                for (Entry one : some) {
                    long unused = sent.merge(one.id(), one.version(), Math::max);
                }
                var oldest = sent.keySet().iterator();
                while (sent.size() > REMEMBERED) {
                    oldest.next();
                    oldest.remove();
                }
            }
        }
    }

    private Message message(Entry entry) {
        Message message = new Message(topic, "", entry.id(), entry.body().getBytes(StandardCharsets.UTF_8));
        message.putUserProperty(VERSION, Long.toString(entry.version()));
        return message;
    }

    /** The versions that this process has sent. */
    @Override
    public Map<String, Long> versions(Collection<String> members) {
        Map<String, Long> versions = new TreeMap<>();
        synchronized (sent) {
            for (String member : members) {
                Long version = sent.get(member);
                if (version != null) {
                    versions.put(member, version);
                }
            }
        }
        return versions;
    }

    /** The ends of the parts. The answer is never older than the pause of a copy's feed. */
    @Override
    public synchronized Ends ends() throws CopyException {
        long now = System.nanoTime();
        if (!ends.parts().isEmpty() && now - endsNanos < ENDS_NANOS) {
            return ends;
        }
        long millis = System.currentTimeMillis();
        if (parts.isEmpty() || now - partsNanos > PARTS_NANOS) {
            Map<String, MessageQueue> all = new TreeMap<>();
            for (MessageQueue queue : ask("look", () -> consumer.fetchSubscribeMessageQueues(topic))) {
                all.put(topic + "-" + queue.getBrokerName() + "-" + queue.getQueueId(), queue);
            }
            parts = all;
            partsNanos = now;
        }
        Map<String, Long> asked = new TreeMap<>();
        for (Map.Entry<String, MessageQueue> part : parts.entrySet()) {
            asked.put(part.getKey(), ask("look", () -> consumer.maxOffset(part.getValue())));
        }
        ends = new Ends(asked, millis);
        endsNanos = now;
        return ends;
    }

    private MessageQueue part(String name) {
        MessageQueue queue = parts.get(name);
        if (queue == null) {
            throw new IllegalArgumentException("no part " + name + " (there are " + parts.keySet() + ")");
        }
        return queue;
    }

    @Override
    public long end(String part) throws CopyException {
        return ask("look", () -> consumer.maxOffset(part(part)));
    }

    @Override
    public long dropped(String part) throws CopyException {
        return ask("look", () -> consumer.minOffset(part(part)));
    }

    @Override
    public Messages after(String part, long position, int most) throws CopyException {
        PullResult found = ask("read", () -> consumer.pull(part(part), "*", position, most, READ_MILLIS));
        if (found.getPullStatus() != PullStatus.FOUND) {
            return new Messages(List.of(), position);
        }
        List<Entry> entries = new ArrayList<>();
        for (MessageExt message : found.getMsgFoundList()) {
            String version = message.getUserProperty(VERSION);
            if (message.getKeys() == null || version == null || !version.matches("\\d{1,18}")) {
                // Whoever stops here stops for ever.
                LOG.error(
                        "topic {}: message {} of {} is left out: it has no key or no property '{}' (must be the document's id, and a number)",
                        topic,
                        message.getQueueOffset(),
                        part,
                        VERSION);
                continue;
            }
            entries.add(new Entry(
                    message.getKeys(), Long.parseLong(version), new String(message.getBody(), StandardCharsets.UTF_8)));
        }
        return new Messages(entries, found.getNextBeginOffset());
    }

    @Override
    public void close() {
        producer.shutdown();
        consumer.shutdown();
    }
}
