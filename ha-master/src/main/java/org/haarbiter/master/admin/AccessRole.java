package org.haarbiter.master.admin;

import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;

/** A caller's role in the admin API. Each role includes the privileges of the roles before it. */
public enum AccessRole {
    /** Read-only access to the API, including metrics. */
    VIEWER("a viewer"),
    /**
     * Operates existing groups and endpoints: switches, rebuilds, pauses, overrides, acknowledgements and DNS repair.
     */
    OPERATOR("an operator"),
    /**
     * Changes inventory and configuration: masters, policies, traffic classes, DNS records, endpoints and the
     * deletion of groups.
     */
    ADMIN("an admin");

    private final String withArticle;

    AccessRole(String withArticle) {
        this.withArticle = withArticle;
    }

    /** The role that each command requires, by command name. */
    public static SortedMap<String, AccessRole> byCommand() {
        TreeMap<String, AccessRole> roles = new TreeMap<>();
        AdminCommandBinder.typesByAction().forEach((action, type) -> roles.put(action, requiredBy(type)));
        return roles;
    }

    static AccessRole requiredBy(Class<?> commandType) {
        return AdminCommand.AdminOnly.class.isAssignableFrom(commandType) ? ADMIN : OPERATOR;
    }

    /** The role's name in settings and commands. */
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
