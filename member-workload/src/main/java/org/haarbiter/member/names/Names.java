package org.haarbiter.member.names;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.words.Endpoint;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;

/**
 * Resolves names to their current addresses. Nothing is cached: the caller is about to connect, and a failover may change a
 * group's address at any moment. For any thread.
 */
public final class Names {
    private static final Pattern ADDRESS = Pattern.compile("[0-9.]+|[0-9a-fA-F]*:.*");
    private static final Duration LIMIT = Duration.ofMillis(300);

    private final List<SimpleResolver> servers = new ArrayList<>();

    /** The index of the server that answered last. It is asked first: a silent server would hold up each new connection. */
    private volatile int newest;

    /**
     * Creates the resolver.
     *
     * @param servers the DNS servers to ask, starting with the first, later with the one that answered last. Empty for the system's
     *     resolver, which may cache names for some time
     */
    public Names(List<Endpoint> servers) {
        for (Endpoint server : servers) {
            try {
                SimpleResolver resolver = new SimpleResolver(server.host());
                resolver.setPort(server.port());
                resolver.setTimeout(LIMIT);
                this.servers.add(resolver);
            } catch (UnknownHostException e) {
                throw new IllegalArgumentException("dns: " + server + " can't be resolved (must be an address)", e);
            }
        }
    }

    /** The address that a name leads to now. */
    public String address(String name) throws IOException {
        if (ADDRESS.matcher(name).matches()) {
            return name;
        }
        if (servers.isEmpty()) {
            return InetAddress.getByName(name).getHostAddress();
        }
        IOException last = null;
        int first = newest;
        for (int i = 0; i < servers.size(); i++) {
            int asked = (first + i) % servers.size();
            try {
                Message answer =
                        servers.get(asked).send(Message.newQuery(Record.newRecord(absolute(name), Type.A, DClass.IN)));
                newest = asked;
                for (Record record : answer.getSection(Section.ANSWER)) {
                    if (record instanceof ARecord address) {
                        return address.getAddress().getHostAddress();
                    }
                }
                last = new UnknownHostException(name + " has no address");
            } catch (IOException e) {
                last = e;
            }
        }
        throw last == null ? new UnknownHostException(name) : last;
    }

    private static Name absolute(String name) throws TextParseException {
        return Name.fromString(name, Name.root);
    }
}
