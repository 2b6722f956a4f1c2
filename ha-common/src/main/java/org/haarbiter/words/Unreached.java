package org.haarbiter.words;

/**
 * Why a replica beside an agent couldn't follow another server of the group.
 *
 * @param reason a sentence with what to do, without any password
 * @param refused the server is there and refuses the account that replicas log in with. Waiting doesn't mend that; an operator must
 */
public record Unreached(String reason, boolean refused) {
    /** Makes the reason printable, since parts of it come from other hosts. */
    public Unreached {
        reason = Printable.of(reason);
    }

    /** The case of a server that is absent, or isn't at the address where others look for it. */
    public static Unreached away(String reason) {
        return new Unreached(reason, false);
    }

    /** The case of a server that refuses the account. */
    public static Unreached refused(String reason) {
        return new Unreached(reason, true);
    }
}
