package org.haarbiter.testkit.dns;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.Type;

/** Queries a local DNS server with dnsjava. Thread-safe. */
public final class DnsQuery {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private DnsQuery() {}

    /**
     * The data of a name's records; empty if there are none.
     *
     * @param type the record type, such as {@code A}
     * @throws IOException if the server does not respond, or returns an error
     */
    public static List<String> query(HostPort server, String name, String type) throws IOException {
        SimpleResolver resolver = new SimpleResolver(new InetSocketAddress(server.host(), server.port()));
        resolver.setTimeout(TIMEOUT);
        Record question = Record.newRecord(Name.fromString(name, Name.root), Type.value(type), DClass.IN);
        Message response = resolver.send(Message.newQuery(question));
        if (response.getRcode() != Rcode.NOERROR && response.getRcode() != Rcode.NXDOMAIN) {
            throw new IOException(server + " returned " + Rcode.string(response.getRcode()) + " for " + name);
        }
        return response.getSection(Section.ANSWER).stream()
                .map(Record::rdataToString)
                .toList();
    }
}
