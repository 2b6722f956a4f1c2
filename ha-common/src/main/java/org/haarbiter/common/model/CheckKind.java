package org.haarbiter.common.model;

import org.haarbiter.common.model.text.EnumLabels;

/** The operation that has to succeed in an endpoint's health check. */
public enum CheckKind {
    /** A connection is accepted. */
    TCP,
    /** A request gets the expected response. */
    HTTP,
    /** A request over TLS gets the expected response. */
    HTTPS,
    /** A TLS handshake is completed. */
    TLS,
    /** A ZooKeeper server is part of a quorum, or standalone. */
    ZOOKEEPER,
    /** A Kafka broker lists the brokers of its cluster. */
    KAFKA,
    /** A KRaft controller reports whether it is the active one. */
    KAFKA_CONTROLLER,
    /** A RocketMQ name server lists its brokers. */
    ROCKETMQ_NAMESERVER,
    /** A RocketMQ broker reports whether it is the primary. */
    ROCKETMQ_BROKER,
    /** A RocketMQ controller knows the leader of its quorum. */
    ROCKETMQ_CONTROLLER,
    /** The standard gRPC health service reports SERVING. */
    GRPC;

    /** The name in files and in the API, such as {@code kafka-controller}. */
    public String label() {
        return EnumLabels.kebab(this);
    }

    /** True if the check requests a path. */
    public boolean isHttp() {
        return this == HTTP || this == HTTPS;
    }

    /** True if the check speaks the protocol of a particular server. */
    public boolean isProtocol() {
        return this != TCP && this != TLS && !isHttp();
    }

    /**
     * True if a server that does not lead passes the check whether or not its cluster has a leader. Only the results
     * of all servers together then show that there is none.
     */
    public boolean passesWithoutLeader() {
        return this == KAFKA_CONTROLLER || this == ROCKETMQ_BROKER;
    }
}
