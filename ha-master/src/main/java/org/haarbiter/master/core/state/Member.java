package org.haarbiter.master.core.state;

import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * A member as the log has it.
 *
 * @param name the member's name, unique in the group
 * @param site the data centre
 * @param address the address at which clients and replicas reach the member; only an operator changes it
 * @param serverId the server's lasting identity
 * @param electable whether the settings allow an automatic promotion
 * @param standing the member's relation to the present primary
 * @param donor the member whose copy shall replace this member's data, until it follows again; null while no rebuild is ordered
 */
public record Member(
        String name,
        String site,
        Endpoint address,
        String serverId,
        boolean electable,
        Standing standing,
        @Nullable String donor) {

    /** The member as its agent reports it. */
    public static Member of(Sighting s, Standing standing) {
        return new Member(s.member(), s.site(), s.address(), s.serverId(), s.electable(), standing, null);
    }

    Member with(Standing newStanding) {
        return new Member(
                name, site, address, serverId, electable, newStanding, newStanding == Standing.AWAY ? donor : null);
    }

    /** This member at another address. */
    public Member at(Endpoint newAddress) {
        return new Member(name, site, newAddress, serverId, electable, standing, donor);
    }

    Member rebuiltFrom(String newDonor) {
        return new Member(name, site, address, serverId, electable, standing, newDonor);
    }
}
