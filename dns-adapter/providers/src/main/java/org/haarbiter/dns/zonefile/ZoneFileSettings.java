package org.haarbiter.dns.zonefile;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsSettings;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.jspecify.annotations.Nullable;

/**
 * The settings for publishing records to a file.
 *
 * @param zone the suffix of all names, e.g. {@code db.example.}; a missing trailing dot is added
 * @param file the file; it may be missing, but its directory must exist. Text outside the managed block is preserved
 * @param format the file's format
 * @param soa {@code PRIMARY-NAME-SERVER HOSTMASTER} to start the block with an SOA record whose serial increases with
 *     each change; null for none. For zone files only
 * @param reloadCommand run after each change, without a shell; empty for none
 * @param reloadTimeoutMillis the time after which the command is killed, 10 to 60000
 * @param authoritativeServers the addresses of servers to read back in addition to the file; empty for none
 */
public record ZoneFileSettings(
        String zone,
        Path file,
        Format format,
        @Nullable String soa,
        List<String> reloadCommand,
        int reloadTimeoutMillis,
        List<HostPort> authoritativeServers)
        implements DnsSettings {

    /** The file format. */
    public enum Format {
        /**
         * {@code ADDRESS NAME}, as in {@code /etc/hosts}: for dnsmasq, the CoreDNS hosts plugin, or application hosts.
         */
        HOSTS,
        /** Records as in RFC 1035 section 5: for programs that read zone files. */
        ZONE
    }

    /**
     * Validates all components.
     *
     * @throws IllegalArgumentException with one line per error
     */
    public ZoneFileSettings {
        zone = DnsNameSyntax.absolute(zone);
        reloadCommand = List.copyOf(reloadCommand);
        authoritativeServers = List.copyOf(authoritativeServers);
        List<String> errors = new ArrayList<>(DnsNameSyntax.validateName("zone", zone));
        errors.addAll(DnsNameSyntax.validateServers(authoritativeServers));
        if (file.getFileName() == null) {
            errors.add("file: " + file + " (must be the path of a file)");
        }
        if (soa != null && format != Format.ZONE) {
            errors.add("soa: '" + soa + "' (only valid with format zone)");
        } else if (soa != null && !isSoa(soa)) {
            errors.add("soa: '" + soa
                    + "' (must be the primary name server and the hostmaster's mailbox as two domain names,"
                    + " e.g. 'ns1.example. hostmaster.example.')");
        }
        if (reloadTimeoutMillis < 10 || reloadTimeoutMillis > 60_000) {
            errors.add("reload-timeout-millis: " + reloadTimeoutMillis + " (must be 10 to 60000)");
        }
        if (!errors.isEmpty()) {
            throw new IllegalArgumentException(String.join("\n", errors));
        }
    }

    private static boolean isSoa(String text) {
        String[] names = text.strip().split("\\s+", -1);
        return names.length == 2
                && DnsNameSyntax.validateName("soa", names[0]).isEmpty()
                && DnsNameSyntax.validateName("soa", names[1]).isEmpty();
    }

    @Override
    public DnsProvider open() {
        return new ZoneFileProvider(this);
    }
}
