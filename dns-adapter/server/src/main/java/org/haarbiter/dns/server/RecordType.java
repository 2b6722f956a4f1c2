package org.haarbiter.dns.server;

/** The record types that a zone may hold in addition to its apex records. */
public enum RecordType {
    /** An IPv4 address. */
    A(1),
    /** An alias for another name. */
    CNAME(5),
    /** Text strings. */
    TXT(16),
    /** An IPv6 address. */
    AAAA(28),
    /** The location of a service. */
    SRV(33);

    private final int code;

    RecordType(int code) {
        this.code = code;
    }

    /** The type code in wire format. */
    public int code() {
        return code;
    }
}
