package org.haarbiter.dns.server;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Address;

/**
 * The settings of the authoritative server.
 *
 * @param listen the local addresses to listen on, over UDP and TCP. Wildcard addresses are not allowed, because a
 *     multihomed host could respond from a different address than the one queried
 * @param threads the number of query threads, 1 to 64
 * @param serverId the identity returned for NSID and {@code id.server}; empty for none
 * @param zones the names of the served zones, in lower case with a trailing dot
 * @param rateLimit the UDP response rate limit
 * @param tcp the TCP connection limits
 * @param cookieSecret 16 bytes as 32 hexadecimal digits, identical on all servers that share an address; empty for a
 *     random secret
 * @param regions the regions that can have their own answers
 * @param regionsFile a file with lines of {@code NETWORK REGION}; null if there are no regional answers
 * @param clientSubnetFrom the resolvers whose EDNS Client Subnet option is trusted
 */
public record DnsServerSettings(
        List<HostPort> listen,
        int threads,
        String serverId,
        List<String> zones,
        RateLimit rateLimit,
        TcpLimits tcp,
        String cookieSecret,
        List<String> regions,
        @Nullable Path regionsFile,
        List<Cidr> clientSubnetFrom) {

    private static final int MAX_REGIONS = 64;
    private static final int MAX_SERVER_ID_BYTES = 64;
    private static final Pattern SECRET = Pattern.compile("[0-9A-Fa-f]{32}");
    private static final Pattern NETWORK = Pattern.compile("[0-9A-Fa-f:.]+(/[0-9]{1,3})?");
    private static final String NETWORK_EXPECTED = "a network, such as 10.1.0.0/16 or fd00:1::/32";

    /** The networks that cover all addresses. */
    public static final List<Cidr> ALL_NETWORKS = List.of(Cidr.parse("0.0.0.0/0"), Cidr.parse("::/0"));

    /**
     * The UDP response rate limit.
     *
     * @param responsesPerSecond the limit per IPv4 /24 or IPv6 /56, 1 to 1,000,000; 0 for no limit
     * @param exempt networks exempt from the limit
     */
    public record RateLimit(int responsesPerSecond, List<Cidr> exempt) {
        /**
         * The default limit: above the query rate of a resolver network, but too low for a useful amplification attack.
         */
        public static final RateLimit DEFAULTS = new RateLimit(5_000, List.of());

        public RateLimit {
            exempt = List.copyOf(exempt);
        }
    }

    /**
     * Validates all components.
     *
     * @throws IllegalArgumentException with one line per error; never includes secrets
     */
    public DnsServerSettings {
        listen = List.copyOf(listen);
        zones = zones.stream().map(DnsNameSyntax::absolute).distinct().toList();
        regions = List.copyOf(regions);
        clientSubnetFrom = List.copyOf(clientSubnetFrom);
        List<ValidationError> errors = new ArrayList<>();
        checkListen(listen, errors);
        checkRange("threads", threads, 1, 64, errors);
        checkRange("rate-limit responses-per-second", rateLimit.responsesPerSecond(), 0, 1_000_000, errors);
        if (serverId.getBytes(StandardCharsets.UTF_8).length > MAX_SERVER_ID_BYTES) {
            errors.add(new ValidationError(
                    "server-id", "'" + serverId + "'", "must have at most " + MAX_SERVER_ID_BYTES + " bytes"));
        }
        if (!cookieSecret.isEmpty() && !SECRET.matcher(cookieSecret).matches()) {
            errors.add(new ValidationError(
                    "cookie secret",
                    cookieSecret.length() + " characters",
                    "must be 32 hexadecimal digits; generate them with: openssl rand -hex 16"));
        }
        checkZones(zones, errors);
        checkRegions(regions, regionsFile, errors);
        if (!errors.isEmpty()) {
            throw new InvalidSettingsException(errors);
        }
    }

    /** An invalid value of a key, and what was expected. */
    private record ValidationError(String key, String value, String expected) {
        @Override
        public String toString() {
            return key + ": " + value + " (" + expected + ")";
        }
    }

    /** Carries validation errors as data, so that {@link #read} can report each at its line in the settings file. */
    private static final class InvalidSettingsException extends IllegalArgumentException {
        private static final long serialVersionUID = 1;

        private final transient List<ValidationError> errors;

        InvalidSettingsException(List<ValidationError> errors) {
            super(errors.stream().map(ValidationError::toString).collect(Collectors.joining("\n")));
            this.errors = List.copyOf(errors);
        }
    }

    /**
     * The TCP connection limits.
     *
     * @param maxConnections the maximum number of connections
     * @param maxConnectionsPerClient the maximum number of connections from one address, 1 to {@code maxConnections}
     * @param idleTimeoutMillis how long a connection may stay open without a query
     */
    public record TcpLimits(int maxConnections, int maxConnectionsPerClient, int idleTimeoutMillis) {
        /** The limits of every master. RFC 7766 6.2.3 recommends an idle timeout on the order of seconds. */
        public static final TcpLimits DEFAULTS = new TcpLimits(1_000, 100, 10_000);
    }

    private static void checkListen(List<HostPort> listen, List<ValidationError> errors) {
        if (listen.isEmpty() || listen.size() > 16) {
            errors.add(new ValidationError("listen", listen.size() + " addresses", "must be 1 to 16"));
        }
        for (HostPort endpoint : listen) {
            byte[] ipv4 = Address.toByteArray(endpoint.host(), Address.IPv4);
            byte[] address = ipv4 == null ? Address.toByteArray(endpoint.host(), Address.IPv6) : ipv4;
            boolean isWildcard = true;
            for (byte octet : address == null ? new byte[] {1} : address) {
                isWildcard &= octet == 0;
            }
            if (address == null ? endpoint.numeric() : isWildcard) {
                errors.add(new ValidationError(
                        "listen",
                        endpoint.toString(),
                        "must be a specific local IPv4 or IPv6 address, or this host's name; on a multihomed host, list each address that"
                                + " clients query, because responses must come from the queried address"));
            }
        }
    }

    private static void checkZones(List<String> zones, List<ValidationError> errors) {
        if (zones.isEmpty() || zones.size() > 64) {
            errors.add(new ValidationError("zones", Integer.toString(zones.size()), "must be 1 to 64"));
        }
        for (String name : zones) {
            if (name.equals(".") || WireName.validate(name, false) != null) {
                errors.add(
                        new ValidationError(
                                "zones",
                                "'" + name + "'",
                                "must be a domain name of at most 255 bytes, with labels of 1 to 63 letters, digits, '-' or '_'"));
            }
        }
    }

    private static void checkRegions(List<String> regions, @Nullable Path file, List<ValidationError> errors) {
        if (regions.size() > MAX_REGIONS || regions.stream().distinct().count() < regions.size()) {
            errors.add(new ValidationError(
                    "regions", regions.toString(), "must be at most " + MAX_REGIONS + ", without duplicates"));
        }
        for (String region : regions) {
            if (!NameSyntax.NAME.matcher(region).matches()) {
                errors.add(
                        new ValidationError("regions", "'" + region + "'", "must be letters, digits, '.', '_' or '-'"));
            }
        }
        if (regions.isEmpty() == (file != null)) {
            errors.add(
                    file == null
                            ? new ValidationError(
                                    "regions-file", "missing", "must map networks to the regions " + regions)
                            : new ValidationError(
                                    "regions-file", file.toString(), "needs its regions in region-sites"));
        }
    }

    private static void checkRange(String path, int value, int min, int max, List<ValidationError> errors) {
        if (value < min || value > max) {
            errors.add(new ValidationError(path, Integer.toString(value), "must be " + min + " to " + max));
        }
    }

    /** Settings for these zones with the default limits. */
    public static DnsServerSettings defaults(HostPort listen, List<String> zones) {
        return new DnsServerSettings(
                List.of(listen),
                1,
                "",
                zones,
                RateLimit.DEFAULTS,
                TcpLimits.DEFAULTS,
                "",
                List.of(),
                null,
                ALL_NETWORKS);
    }

    /**
     * Reads the settings of a server with one zone. On errors, records them in the section and returns valid
     * placeholder settings.
     */
    public static DnsServerSettings read(
            SettingsSection section, String zone, List<HostPort> listen, String serverId, List<String> regions) {
        SettingsSection rateSection = section.section("rate-limit");
        boolean regional = section.has("regions-file");
        try {
            return new DnsServerSettings(
                    listen,
                    section.intAt("threads", 1, 1, 64),
                    serverId,
                    List.of(zone),
                    new RateLimit(
                            rateSection.intAt(
                                    "responses-per-second", RateLimit.DEFAULTS.responsesPerSecond(), 0, 1_000_000),
                            networks(rateSection, "exempt", List.of())),
                    TcpLimits.DEFAULTS,
                    cookieSecret(section),
                    regions,
                    regional ? section.path("regions-file") : null,
                    networks(section, "client-subnet-from", ALL_NETWORKS));
        } catch (InvalidSettingsException e) {
            e.errors.forEach(error -> section.check(false, error.key(), error.value(), error.expected()));
            return defaults(new HostPort("127.0.0.1", 53), List.of("invalid."));
        }
    }

    /** Why a server with these settings could not load its regions; null if it could. Reads the file. */
    public @Nullable String regionsFileError() {
        try {
            if (regionsFile != null) {
                new RegionsFile(regionsFile, new RegionNames(regions)).read();
            }
            return null;
        } catch (IOException e) {
            return ErrorText.of(e);
        }
    }

    private static List<Cidr> networks(SettingsSection section, String key, List<Cidr> fallback) {
        if (!section.has(key)) {
            return fallback;
        }
        List<Cidr> networks = new ArrayList<>();
        for (String text : section.strings(key, 0, 1_000, NETWORK, NETWORK_EXPECTED)) {
            try {
                networks.add(Cidr.parse(text));
            } catch (IllegalArgumentException e) {
                section.check(false, key, text, String.valueOf(e.getMessage()));
            }
        }
        return networks;
    }

    private static String cookieSecret(SettingsSection section) {
        if (!section.has("cookie-secret-file")) {
            return "";
        }
        Path file = section.path("cookie-secret-file");
        try {
            String secret = OwnerOnlyFile.read(file).strip();
            if (SECRET.matcher(secret).matches()) {
                return secret;
            }
            section.check(false, "cookie-secret-file", file, "must contain exactly 32 hexadecimal digits");
        } catch (SettingsException e) {
            section.check(false, "cookie-secret-file", file, String.valueOf(e.getMessage()));
        }
        return "";
    }

    /** The 16-byte cookie secret; null if a random one should be generated. */
    byte @Nullable [] cookieSecretBytes() {
        return cookieSecret.isEmpty() ? null : HexFormat.of().parseHex(cookieSecret.toLowerCase(Locale.ROOT));
    }

    /** The settings as text, without the secret. */
    @Override
    public String toString() {
        return "zones " + zones + " at " + listen + ", " + rateLimit + ", regions " + regions;
    }
}
