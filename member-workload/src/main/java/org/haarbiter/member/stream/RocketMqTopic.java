package org.haarbiter.member.stream;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Collectors;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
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
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.exception.RemotingException;
import org.apache.rocketmq.remoting.netty.TlsSystemConfig;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.member.breaker.Breaker;
import org.haarbiter.member.derived.ChangeSink;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.settings.MemberSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A RocketMQ topic. Each message is a document: the key is its ID, the property {@value #VERSION} its version, and the
 * body its JSON. Readers supply their own positions, so the brokers store none. Messages may be duplicated or
 * reordered. Thread-safe.
 */
// The non-deprecated consumer prefetches and tracks its own offsets, which would be wrong after a store loses data.
@SuppressWarnings("deprecation")
public final class RocketMqTopic implements ChangeSink, Topic, AutoCloseable {
    static final String VERSION = "version";

    private static final Logger LOG = LoggerFactory.getLogger(RocketMqTopic.class);

    private static final int SEND_TIMEOUT_MILLIS = 1_000;
    private static final int READ_TIMEOUT_MILLIS = 3_000;

    /** The route refresh interval. With the default of 30 s, a new master broker could go unnoticed for that long. */
    private static final int ROUTE_REFRESH_MILLIS = 500;

    /** How long the end offsets are cached for all consumers in the process. */
    private static final long OFFSET_CACHE_NANOS = 100_000_000;

    /** The maximum time until a new partition is discovered. */
    private static final long PARTITION_REFRESH_NANOS = 5_000_000_000L;

    private static final int QUEUES = 4;
    private static final int MAX_SENT_VERSIONS = 100_000;

    /** The maximum number of messages per batch, which stays below the brokers' 4 MB limit. */
    private static final int BATCH_SIZE = 500;

    private interface Request<T> {
        T send() throws MQClientException, RemotingException, MQBrokerException, InterruptedException;
    }

    private final String topic;
    private final String partitionPrefix;
    private final Breaker breaker;
    private final DefaultMQProducer producer;
    private final DefaultMQPullConsumer consumer;

    /** The latest versions that this process has sent, to avoid resending them. */
    private final Map<String, Long> sentVersions = new LinkedHashMap<>();

    private volatile Map<String, MessageQueue> partitions = Map.of();
    private long partitionsRefreshedNanos = System.nanoTime();
    private EndOffsets cachedOffsets = new EndOffsets(Map.of(), 0);
    private long offsetsRefreshedNanos = System.nanoTime();

    /** Creates the stream without connecting yet. */
    public RocketMqTopic(MemberSettings.Stream settings) throws DerivedStoreException {
        this.topic = settings.topic();
        this.breaker = new Breaker(Breaker.Kind.STREAM, settings.name());
        this.partitionPrefix =
                settings.name().equals(MemberSettings.STREAM) ? "" : Topic.partitionPrefix(settings.name());
        Credentials login = settings.security().credentials();
        RPCHook signer =
                login == null ? null : new AclClientRPCHook(new SessionCredentials(login.user(), login.password()));
        String servers = settings.nameServers().stream().map(HostPort::toString).collect(Collectors.joining(";"));
        String instance = UUID.randomUUID().toString();
        this.producer = new DefaultMQProducer("members", signer);
        producer.setNamesrvAddr(servers);
        producer.setInstanceName(instance);
        producer.setSendMsgTimeout(SEND_TIMEOUT_MILLIS);
        producer.setPollNameServerInterval(ROUTE_REFRESH_MILLIS);
        this.consumer = new DefaultMQPullConsumer("members-consumer", signer);
        consumer.setNamesrvAddr(servers);
        consumer.setInstanceName(instance + "-consumer");
        consumer.setPollNameServerInterval(ROUTE_REFRESH_MILLIS);
        send("start", () -> {
            start(producer, consumer, settings.security().ca());
            return topic;
        });
    }

    /** Starts the clients. Synchronized, because they read their TLS settings from static fields as they start. */
    private static synchronized void start(
            DefaultMQProducer producer, DefaultMQPullConsumer consumer, @Nullable Path ca) throws MQClientException {
        if (ca != null) {
            // By default the client trusts every certificate.
            TlsSystemConfig.tlsTestModeEnable = false;
            TlsSystemConfig.tlsClientAuthServer = true;
            TlsSystemConfig.tlsClientTrustCertPath = ca.toString();
            // A broker's file on the same host must not override these settings.
            TlsSystemConfig.tlsConfigFile = "";
            // The client does not pass the server's address to Netty, so only the certificate chain can be verified.
            System.setProperty("io.netty.handler.ssl.defaultEndpointVerificationAlgorithm", "NONE");
            producer.setUseTLS(true);
            consumer.setUseTLS(true);
        }
        producer.start();
        consumer.start();
    }

    private <T> T execute(String operation, Request<T> request) throws DerivedStoreException {
        return breaker.call(() -> send(operation, request), DerivedStoreException::new);
    }

    private <T> T send(String operation, Request<T> request) throws DerivedStoreException {
        try {
            return request.send();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new DerivedStoreException("topic " + topic + ": " + operation + " was interrupted", e);
        } catch (MQClientException | RemotingException | MQBrokerException | IllegalStateException e) {
            // The producer reports an unreachable name server as an IllegalStateException.
            Throwable cause = e;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            // The client's messages continue with links to web pages.
            String message = ErrorText.of(cause).split("\n", 2)[0];
            throw new DerivedStoreException("topic " + topic + ": " + operation + ": " + message, e);
        }
    }

    /**
     * Creates the topic if it is missing. An existing topic keeps its queues, because an operator may have added more.
     * Consumers should discover the topic a few seconds before its first message.
     */
    public void create() throws DerivedStoreException {
        if (exists()) {
            return;
        }
        Object _ = execute("create", () -> {
            producer.createTopic("TBW102", topic, QUEUES, Map.of());
            return topic;
        });
    }

    private boolean exists() {
        try {
            return !consumer.fetchSubscribeMessageQueues(topic).isEmpty();
        } catch (MQClientException e) {
            // If there is another cause, creating the topic reports it.
            LOG.debug("topic {} not found", topic, e);
            return false;
        }
    }

    @Override
    public boolean needsAllMembers() {
        return true;
    }

    @Override
    public void put(Collection<MemberDocument> members) throws DerivedStoreException {
        List<MemberDocument> documents = List.copyOf(members);
        for (int i = 0; i < documents.size(); i += BATCH_SIZE) {
            List<MemberDocument> batch = documents.subList(i, Math.min(documents.size(), i + BATCH_SIZE));
            List<Message> messages = batch.stream().map(this::message).toList();
            SendStatus status = execute("send", () -> producer.send(messages, SEND_TIMEOUT_MILLIS))
                    .getSendStatus();
            if (status != SendStatus.SEND_OK) {
                throw new DerivedStoreException("topic " + topic + ": send: " + status);
            }
            synchronized (sentVersions) {
                for (MemberDocument document : batch) {
                    long _ = sentVersions.merge(document.id(), document.version(), Math::max);
                }
                var oldest = sentVersions.keySet().iterator();
                while (sentVersions.size() > MAX_SENT_VERSIONS) {
                    oldest.next();
                    oldest.remove();
                }
            }
        }
    }

    private Message message(MemberDocument document) {
        Message message = new Message(topic, "", document.id(), document.body().getBytes(StandardCharsets.UTF_8));
        message.putUserProperty(VERSION, Long.toString(document.version()));
        return message;
    }

    /** The versions that this process has sent. */
    @Override
    public Map<String, Long> versions(Collection<String> members) {
        Map<String, Long> versions = new TreeMap<>();
        synchronized (sentVersions) {
            for (String member : members) {
                Long version = sentVersions.get(member);
                if (version != null) {
                    versions.put(member, version);
                }
            }
        }
        return versions;
    }

    /** The partitions' end offsets, cached for less than a consumer's pause. */
    @Override
    public synchronized EndOffsets endOffsets() throws DerivedStoreException {
        long now = System.nanoTime();
        if (!cachedOffsets.partitions().isEmpty() && now - offsetsRefreshedNanos < OFFSET_CACHE_NANOS) {
            return cachedOffsets;
        }
        long millis = System.currentTimeMillis();
        if (partitions.isEmpty() || now - partitionsRefreshedNanos > PARTITION_REFRESH_NANOS) {
            Map<String, MessageQueue> queues = new TreeMap<>();
            for (MessageQueue queue : execute("fetch queues", () -> consumer.fetchSubscribeMessageQueues(topic))) {
                queues.put(partitionPrefix + topic + "-" + queue.getBrokerName() + "-" + queue.getQueueId(), queue);
            }
            partitions = queues;
            partitionsRefreshedNanos = now;
        }
        Map<String, Long> offsets = new TreeMap<>();
        for (Map.Entry<String, MessageQueue> partition : partitions.entrySet()) {
            offsets.put(partition.getKey(), execute("get end offset", () -> consumer.maxOffset(partition.getValue())));
        }
        cachedOffsets = new EndOffsets(offsets, millis);
        offsetsRefreshedNanos = now;
        return cachedOffsets;
    }

    private MessageQueue queue(String name) {
        MessageQueue queue = partitions.get(name);
        if (queue == null) {
            throw new IllegalArgumentException("no partition " + name + " (there are " + partitions.keySet() + ")");
        }
        return queue;
    }

    @Override
    public long endOffset(String partition) throws DerivedStoreException {
        return execute("get end offset", () -> consumer.maxOffset(queue(partition)));
    }

    @Override
    public long startOffset(String partition) throws DerivedStoreException {
        return execute("get start offset", () -> consumer.minOffset(queue(partition)));
    }

    @Override
    public Messages read(String partition, long position, int limit) throws DerivedStoreException {
        PullResult result =
                execute("read", () -> consumer.pull(queue(partition), "*", position, limit, READ_TIMEOUT_MILLIS));
        if (result.getPullStatus() != PullStatus.FOUND) {
            return new Messages(List.of(), position);
        }
        List<MemberDocument> documents = new ArrayList<>();
        for (MessageExt message : result.getMsgFoundList()) {
            String version = message.getUserProperty(VERSION);
            if (message.getKeys() == null || version == null || !version.matches("\\d{1,18}")) {
                // Stopping at this message would block the consumer forever.
                LOG.error(
                        "topic {}: message {} of {} is skipped: it has no key or no property '{}' (must be the document's id, and a number)",
                        topic,
                        message.getQueueOffset(),
                        partition,
                        VERSION);
                continue;
            }
            documents.add(new MemberDocument(
                    message.getKeys(), Long.parseLong(version), new String(message.getBody(), StandardCharsets.UTF_8)));
        }
        return new Messages(documents, result.getNextBeginOffset());
    }

    @Override
    public void close() {
        producer.shutdown();
        consumer.shutdown();
    }
}
