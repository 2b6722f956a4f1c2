package org.haarbiter.master.sentinel;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * The settings of the Redis Sentinel listener.
 *
 * @param cluster the arbiter cluster's ID
 * @param name this master's name
 * @param masters each master's Sentinel address, by name, including this master
 * @param credentials the credentials required from clients; null for none
 * @param requiresTls true if plaintext is rejected
 */
public record SentinelSettings(
        String cluster,
        String name,
        SortedMap<String, HostPort> masters,
        @Nullable Credentials credentials,
        boolean requiresTls) {

    /** Rejects settings in which this master has no address. */
    public SentinelSettings {
        if (!masters.containsKey(name)) {
            throw new IllegalArgumentException(
                    "sentinel: '" + name + "' has no address (known: " + masters.keySet() + ")");
        }
    }

    HostPort bindAddress() {
        HostPort address = masters.get(name);
        if (address == null) {
            throw new IllegalStateException("checked before");
        }
        return address;
    }

    SentinelCommandHandler.ServerInfo serverInfo() {
        List<HostPort> peers = new ArrayList<>();
        List<String> ids = new ArrayList<>();
        for (Map.Entry<String, HostPort> master : masters.entrySet()) {
            if (!master.getKey().equals(name)) {
                peers.add(master.getValue());
                ids.add(runId(master.getKey()));
            }
        }
        return new SentinelCommandHandler.ServerInfo(runId(name), peers, ids, credentials);
    }

    /** A master's run ID: 40 hexadecimal digits, as clients expect. It stays the same after a restart. */
    private String runId(String master) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-1")
                    .digest((cluster + "/" + master).getBytes(StandardCharsets.UTF_8));
            return HexFormat.of().formatHex(hash);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-1", e);
        }
    }
}
