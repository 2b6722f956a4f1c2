package org.haarbiter.master.admin;

import java.util.Locale;

/** A caller's rights at the admin port. Each role includes the rights of the roles before it. */
public enum AccessRole {
    /** Reads everything that the API shows, metrics included. */
    VIEWER("a viewer"),
    /** Acts on existing groups and endpoints: switches, rebuilds, pauses, holds, acknowledges, repairs the DNS. */
    OPERATOR("an operator"),
    /** Changes the inventory and its rules: masters, policies, classes, records, endpoints, expected and forgotten groups. */
    ADMIN("an admin");

    private final String withArticle;

    AccessRole(String withArticle) {
        this.withArticle = withArticle;
    }

    /** The role's name in settings and token files. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** The role's name for use within a sentence. */
    String withArticle() {
        return withArticle;
    }

    boolean covers(AccessRole required) {
        return compareTo(required) >= 0;
    }
}
