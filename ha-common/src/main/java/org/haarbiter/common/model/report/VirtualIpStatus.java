package org.haarbiter.common.model.report;

import java.util.List;

/**
 * The virtual IP addresses in an agent's settings.
 *
 * @param addresses the addresses in canonical text form, sorted; empty for none
 * @param held true if the agent has assigned them to its host
 * @param unavailable true if the host cannot serve clients at these addresses
 */
public record VirtualIpStatus(List<String> addresses, boolean held, boolean unavailable) {
    /** The maximum number of a group's virtual IP addresses. */
    public static final int MAX_ADDRESSES = 4;

    /** The status of an agent without virtual IP addresses. */
    public static final VirtualIpStatus NONE = new VirtualIpStatus(List.of(), false, false);

    public VirtualIpStatus {
        addresses = List.copyOf(addresses);
    }

    /** The addresses for a message; {@code none} if there are none. */
    public String describe() {
        return addresses.isEmpty() ? "none" : String.join(", ", addresses);
    }
}
