package org.haarbiter.member.dns;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;

/**
 * Resolves names to their current addresses. Nothing is cached, because a failover may change a group's address at any
 * moment. Thread-safe.
 */
public final class DnsResolver {
    private static final Pattern ADDRESS = Pattern.compile("[0-9.]+|[0-9a-fA-F]*:.*");
    private static final Duration TIMEOUT = Duration.ofMillis(300);

    private final List<SimpleResolver> servers = new ArrayList<>();

    /**
     * The server that responded last. It is queried first, because an unresponsive one would delay every new
     * connection.
     */
    private volatile int lastResponsive;

    /**
     * Creates the resolver.
     *
     * @param servers the DNS servers, tried from the one that responded last, initially the first. Empty for the system
     *     resolver, which may cache
     */
    public DnsResolver(List<HostPort> servers) {
        for (HostPort server : servers) {
            try {
                SimpleResolver resolver = new SimpleResolver(server.host());
                resolver.setPort(server.port());
                resolver.setTimeout(TIMEOUT);
                this.servers.add(resolver);
            } catch (UnknownHostException e) {
                throw new SettingsException("dns: " + server + " cannot be resolved (must be an address)", e);
            }
        }
    }

    /** Returns the first of the name's current addresses. */
    public String resolve(String name) throws IOException {
        return resolveAll(name).get(0);
    }

    /** Returns the name's current addresses, at least one. DNS servers may vary their order. */
    public List<String> resolveAll(String name) throws IOException {
        if (ADDRESS.matcher(name).matches()) {
            return List.of(name);
        }
        if (servers.isEmpty()) {
            return Stream.of(InetAddress.getAllByName(name))
                    .map(InetAddress::getHostAddress)
                    .toList();
        }
        IOException lastFailure = null;
        int first = lastResponsive;
        for (int i = 0; i < servers.size(); i++) {
            int index = (first + i) % servers.size();
            try {
                Message response =
                        servers.get(index).send(Message.newQuery(Record.newRecord(absolute(name), Type.A, DClass.IN)));
                lastResponsive = index;
                List<String> addresses = new ArrayList<>();
                for (Record record : response.getSection(Section.ANSWER)) {
                    if (record instanceof ARecord address) {
                        addresses.add(address.getAddress().getHostAddress());
                    }
                }
                if (!addresses.isEmpty()) {
                    return addresses;
                }
                lastFailure = new UnknownHostException(
                        describe(index) + " returned no address (" + Rcode.string(response.getRcode()) + ")");
            } catch (IOException e) {
                lastFailure = new IOException(
                        describe(index) + " did not respond (check 'dns' in the settings): " + ErrorText.of(e), e);
            }
        }
        throw lastFailure == null ? new UnknownHostException(name) : lastFailure;
    }

    private String describe(int server) {
        InetSocketAddress address = servers.get(server).getAddress();
        return "DNS server " + new HostPort(address.getHostString(), address.getPort());
    }

    private static Name absolute(String name) throws TextParseException {
        return Name.fromString(name, Name.root);
    }
}
