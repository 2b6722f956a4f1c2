package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.transport.AddressCache;
import org.haarbiter.common.transport.HostNames;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the IP addresses of the server's host name from the agent to the stop hook and the watchdog, whose fence must
 * need no resolver.
 */
final class OwnAddressFile {
    private static final Logger LOG = LoggerFactory.getLogger(OwnAddressFile.class);

    private OwnAddressFile() {}

    /** Resolves the name, which blocks, and saves the answer. A failure is only logged. */
    static void save(AgentSettings settings) {
        HostPort address = settings.identity().address();
        if (address.numeric()) {
            return;
        }
        try {
            List<InetAddress> addresses = List.of(InetAddress.getAllByName(address.host()));
            AddressCache.put(address.host(), addresses);
            file(settings)
                    .write(Map.of(
                            "host",
                            address.host(),
                            "addresses",
                            addresses.stream().map(InetAddress::getHostAddress).collect(Collectors.joining(" "))));
        } catch (IOException e) {
            LOG.warn(
                    "cannot save the IP address of {}, so a fence after a crash will need the resolver: {}",
                    address,
                    ErrorText.of(e));
        }
    }

    /** Makes engines that are opened later use the saved addresses, if they still belong to this host. */
    static void load(AgentSettings settings) {
        HostPort address = settings.identity().address();
        if (address.numeric()) {
            return;
        }
        try {
            StateFile.Values values = file(settings).read();
            if (values != null
                    && values.text("host").equals(address.host())
                    && !values.text("addresses").isEmpty()) {
                List<InetAddress> addresses = new ArrayList<>();
                for (String each : values.text("addresses").split(" ", -1)) {
                    addresses.add(InetAddress.getByName(each));
                }
                HostNames.requireLocal(address, addresses.get(0));
                AddressCache.put(address.host(), addresses);
            }
        } catch (IOException e) {
            LOG.info("ignoring {}: {}", file(settings), ErrorText.of(e));
        }
    }

    private static StateFile file(AgentSettings settings) {
        return new StateFile(settings.stateDirectory(), "own-address");
    }
}
