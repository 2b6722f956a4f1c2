package org.haarbiter.master.admin;

import java.util.Locale;

/** A caller's rights at the admin port. Each role includes the rights of the roles before it. */
public enum Role {
    /** Reads everything that the API shows, metrics included. */
    VIEWER("a viewer"),
    /** Acts on existing groups and endpoints: switches, rebuilds, pauses, holds, acknowledges, repairs the DNS. */
    OPERATOR("an operator"),
    /** Changes the inventory and its rules: masters, policies, classes, records, endpoints, expected and forgotten groups. */
    ADMIN("an admin");

    private final String phrase;

    Role(String phrase) {
        this.phrase = phrase;
    }

    /** The role's name in settings and token files. */
    public String word() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** The role's name for use within a sentence. */
    String phrase() {
        return phrase;
    }

    boolean covers(Role needed) {
        return compareTo(needed) >= 0;
    }
}
