package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.transport.AddressCache;
import org.haarbiter.common.transport.HostNames;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Passes the IP addresses of the server's host name from the agent to the stop hook and the watchdog, whose fence must need no resolver. */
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
            StringBuilder text = new StringBuilder(address.host() + "\n");
            addresses.forEach(each -> text.append(each.getHostAddress()).append('\n'));
            Files.createDirectories(settings.stateDirectory());
            DurableFiles.replace(file(settings), text.toString());
        } catch (IOException e) {
            LOG.warn(
                    "cannot save the IP address of {}, so a fence after a crash will need the resolver: {}",
                    address,
                    e.toString());
        }
    }

    /** Makes engines that are opened later use the saved addresses, if they still belong to this host. */
    static void load(AgentSettings settings) {
        HostPort address = settings.identity().address();
        if (address.numeric() || !Files.exists(file(settings))) {
            return;
        }
        try {
            List<String> lines = Files.readAllLines(file(settings));
            if (lines.size() > 1 && lines.get(0).equals(address.host())) {
                List<InetAddress> addresses = new ArrayList<>();
                for (String line : lines.subList(1, lines.size())) {
                    addresses.add(InetAddress.getByName(line));
                }
                HostNames.requireLocal(address, addresses.get(0));
                AddressCache.put(address.host(), addresses);
            }
        } catch (IOException e) {
            LOG.info("ignoring {}: {}", file(settings), e.getMessage());
        }
    }

    private static Path file(AgentSettings settings) {
        return settings.stateDirectory().resolve("own-address");
    }
}
