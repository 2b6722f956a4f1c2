package org.haarbiter.master.admin;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.haarbiter.common.http.HostHeader;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.common.tls.KeyIds;
import org.haarbiter.master.admin.AdminException.Kind;
import org.haarbiter.master.core.state.Configuration.User;
import org.jspecify.annotations.Nullable;

/** Authenticates callers of the admin API and assigns their roles. Thread-safe. */
public final class Authorizer {
    private static final Pattern NAME = User.NAME;
    private static final String BEARER = "Bearer ";
    private static final String UNIT_PREFIX = "OU=";

    /**
     * The sender of a request.
     *
     * @param name the name authenticated by a certificate or token; null without authentication
     * @param role the caller's role
     */
    public record Caller(@Nullable String name, AccessRole role) {}

    private final boolean allowAll;

    /** The rules that recognize agents and masters, which are not users; null without TLS. */
    private final @Nullable IdentityRules rules;

    private final SortedMap<String, AccessRole> certificateRoles;
    private final Supplier<SortedMap<String, User>> users;
    private final boolean anonymousMetrics;
    private final Set<String> allowedHosts;

    private Authorizer(
            boolean allowAll,
            @Nullable IdentityRules rules,
            SortedMap<String, AccessRole> certificateRoles,
            Supplier<SortedMap<String, User>> users,
            boolean anonymousMetrics,
            Set<String> allowedHosts) {
        this.allowAll = allowAll;
        this.rules = rules;
        this.certificateRoles = certificateRoles;
        this.users = users;
        this.anonymousMetrics = anonymousMetrics;
        this.allowedHosts = Set.copyOf(allowedHosts);
    }

    /**
     * Checks that the Host header is allowed ({@link HostHeader}). Applies to plain-text requests that need no
     * authentication.
     *
     * @param host the header, with or without a port; null if the request has none
     * @throws AdminException if the host is not allowed
     */
    void checkHost(@Nullable String host) throws AdminException {
        String foreignHost = HostHeader.untrustedHost(host, allowedHosts);
        if (foreignHost != null) {
            throw new AdminException(
                    Kind.FORBIDDEN,
                    "the request is for host '" + foreignHost
                            + "' (must be an address, localhost, or a host of 'masters' or of 'console.address'; or set 'tls')");
        }
    }

    /**
     * Creates an authorizer that grants every caller full access.
     *
     * @param allowedHosts the host names allowed in the Host header, in addition to IP addresses
     */
    public static Authorizer allowAll(Set<String> allowedHosts) {
        return new Authorizer(true, null, new TreeMap<>(), TreeMap::new, true, allowedHosts);
    }

    /**
     * Creates an authorizer with the configured roles.
     *
     * @param rules identifies agent and master certificates, which get no role, except that a master listed by its
     *     master name can be a viewer; null without TLS
     * @param certificateRoles the roles, by a name in the certificate, or by {@code OU=} and a unit of its subject
     * @param users the current users, by name
     * @param anonymousMetrics whether metrics are served without authentication
     * @param allowedHosts the host names allowed in the Host header, in addition to IP addresses
     */
    public static Authorizer of(
            @Nullable IdentityRules rules,
            SortedMap<String, AccessRole> certificateRoles,
            Supplier<SortedMap<String, User>> users,
            boolean anonymousMetrics,
            Set<String> allowedHosts) {
        return new Authorizer(false, rules, new TreeMap<>(certificateRoles), users, anonymousMetrics, allowedHosts);
    }

    /** Returns the role with this label, or null if there is none. */
    public static @Nullable AccessRole parseRole(String label) {
        for (AccessRole role : AccessRole.values()) {
            if (role.label().equals(label.toLowerCase(Locale.ROOT))) {
                return role;
            }
        }
        return null;
    }

    /** True if callers need no authentication. */
    boolean allowsAll() {
        return allowAll;
    }

    /** Whether metrics are served without authentication. */
    boolean anonymousMetrics() {
        return anonymousMetrics;
    }

    /**
     * Authenticates the caller.
     *
     * @param names the names in the client certificate
     * @param authorization the request's Authorization header; null if it has none
     * @throws AdminException if the caller is unknown
     */
    Caller authenticate(CertificateNames names, @Nullable String authorization) throws AdminException {
        if (allowAll) {
            return new Caller(null, AccessRole.ADMIN);
        }
        if (authorization != null) {
            Caller owner = authorization.startsWith(BEARER)
                    ? owner(authorization.substring(BEARER.length()).strip())
                    : null;
            if (owner == null) {
                throw new AdminException(
                        Kind.UNAUTHENTICATED,
                        "unknown token (an admin creates one with 'hactl user add NAME --role ROLE'; a master that has just started knows the users once it has a leader)");
            }
            return owner;
        }
        if (names.names().isEmpty()) {
            throw new AdminException(
                    Kind.UNAUTHENTICATED,
                    "authentication required: neither a certificate nor a token was sent (hactl: --cert and --key, or"
                            + " --token-file; a certificate from another CA is not sent)");
        }
        String masterName = rules == null ? null : rules.masterName(names);
        if (masterName != null && certificateRoles.get(masterName) == AccessRole.VIEWER) {
            // Another cluster's console shows this cluster's status.
            return new Caller(masterName, AccessRole.VIEWER);
        }
        String nodeIdentity = rules == null ? null : rules.processKind(names);
        if (nodeIdentity != null) {
            throw new AdminException(
                    Kind.FORBIDDEN,
                    "the certificate belongs to " + nodeIdentity + ", " + names
                            + " (must be a user or client certificate)");
        }
        for (String name : names.names()) {
            AccessRole role = certificateRoles.get(name);
            if (role != null) {
                return new Caller(name, role);
            }
        }
        AccessRole highest = null;
        for (String unit : names.units()) {
            AccessRole role = certificateRoles.get(UNIT_PREFIX + unit);
            if (role != null && (highest == null || role.covers(highest))) {
                highest = role;
            }
        }
        if (highest != null) {
            return new Caller(firstName(names), highest);
        }
        throw new AdminException(
                Kind.FORBIDDEN,
                "the certificate of " + names
                        + " has no role (assign one to a name or to OU=UNIT with 'hactl config set access.certificates.NAME=ROLE')");
    }

    /** Null if the token is unknown. The time of the comparison reveals only something about the token's hash. */
    private @Nullable Caller owner(String token) {
        String hash = KeyIds.sha256(token.getBytes(StandardCharsets.UTF_8));
        for (Map.Entry<String, User> user : users.get().entrySet()) {
            AccessRole role = user.getValue().hash().equals(hash)
                    ? parseRole(user.getValue().role())
                    : null;
            if (role != null) {
                return new Caller(user.getKey(), role);
            }
        }
        return null;
    }

    private static String firstName(CertificateNames names) throws AdminException {
        String name = names.names().get(0);
        if (!NAME.matcher(name).matches()) {
            throw new AdminException(
                    Kind.FORBIDDEN,
                    "the certificate's name '" + name + "' is not valid in the audit log (must match " + NAME + ")");
        }
        return name;
    }

    /**
     * Checks that the caller has the needed role.
     *
     * @throws AdminException if the role is too low; the message names the caller, the caller's role and the needed
     *     role
     */
    static void requireRole(Caller caller, AccessRole required, String operation) throws AdminException {
        if (!caller.role().covers(required)) {
            throw new AdminException(
                    Kind.FORBIDDEN,
                    caller.name() + " is " + caller.role().withArticle() + ", and " + operation + " needs "
                            + required.withArticle());
        }
    }

    /** The problem with a mapping of certificates to roles; null if there is none. */
    public static @Nullable String problem(Map<String, String> certificateRoles) {
        for (Map.Entry<String, String> entry : certificateRoles.entrySet()) {
            String name = entry.getKey().startsWith(UNIT_PREFIX)
                    ? entry.getKey().substring(UNIT_PREFIX.length())
                    : entry.getKey();
            if (!entry.getKey().startsWith(UNIT_PREFIX) && !NAME.matcher(name).matches()) {
                return "'" + name + "' (must be a name in a certificate, or OU=UNIT)";
            }
            if (parseRole(entry.getValue()) == null) {
                return entry.getKey() + ": '" + entry.getValue() + "' (must be viewer, operator or admin)";
            }
        }
        return null;
    }
}
