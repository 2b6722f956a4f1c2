package org.haarbiter.member.settings;

import io.netty.handler.ipfilter.IpFilterRuleType;
import io.netty.handler.ipfilter.IpSubnetFilterRule;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.settings.SettingsSection;

/**
 * The section {@code reads}.
 *
 * @param maxStalenessMillis the staleness bound of a response; 0 to read only from primaries
 * @param outageStalenessMillis the bound while the member's group is down or slow; at least the normal bound
 * @param localNetworks the networks of this data centre; empty if every server is local
 */
public record ReadSettings(int maxStalenessMillis, int outageStalenessMillis, List<IpSubnetFilterRule> localNetworks) {
    /** The largest bound, which is the lifetime of a cache's watermark. */
    public static final int STALENESS_LIMIT_MILLIS = 86_400_000;

    private static final Pattern NETWORK = Pattern.compile("([0-9a-fA-F.:]+)/(\\d{1,3})");

    static ReadSettings read(SettingsSection section) {
        int max = section.intAt("max-staleness-millis", 5_000, 0, STALENESS_LIMIT_MILLIS);
        List<IpSubnetFilterRule> networks = new ArrayList<>();
        for (String network : section.strings("local-networks", 0, 999, NETWORK, "networks such as 10.1.0.0/16")) {
            Matcher parts = NETWORK.matcher(network);
            InetAddress address = parts.matches() ? NetUtil.createInetAddressFromIpAddressString(parts.group(1)) : null;
            boolean valid = address != null && Integer.parseInt(parts.group(2)) <= 8 * address.getAddress().length;
            section.check(valid, "local-networks", network, "must be a network such as 10.1.0.0/16");
            if (valid) {
                networks.add(
                        new IpSubnetFilterRule(address, Integer.parseInt(parts.group(2)), IpFilterRuleType.ACCEPT));
            }
        }
        return new ReadSettings(
                max,
                section.intAt("outage-staleness-millis", Math.max(max, 600_000), max, STALENESS_LIMIT_MILLIS),
                List.copyOf(networks));
    }

    /** Whether a server's IP address is outside this data centre. */
    public boolean isRemote(String address) {
        InetAddress parsed = localNetworks.isEmpty() ? null : NetUtil.createInetAddressFromIpAddressString(address);
        return parsed != null
                && localNetworks.stream().noneMatch(network -> network.matches(new InetSocketAddress(parsed, 0)));
    }
}
