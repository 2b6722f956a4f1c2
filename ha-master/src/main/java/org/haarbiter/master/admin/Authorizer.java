package org.haarbiter.master.admin;

import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.common.http.HostHeader;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.master.admin.AdminException.Kind;
import org.jspecify.annotations.Nullable;

/** Authenticates callers of the admin API and assigns their roles. Thread-safe. */
public final class Authorizer {
    /** The valid format of a caller's name in the audit log. */
    static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9@._:/+-]{0,99}");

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
    private final @Nullable TokenFile tokens;
    private final boolean anonymousMetrics;
    private final Set<String> allowedHosts;

    private Authorizer(
            boolean allowAll,
            @Nullable IdentityRules rules,
            SortedMap<String, AccessRole> certificateRoles,
            @Nullable TokenFile tokens,
            boolean anonymousMetrics,
            Set<String> allowedHosts) {
        this.allowAll = allowAll;
        this.rules = rules;
        this.certificateRoles = certificateRoles;
        this.tokens = tokens;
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
                            + "' (must be an address, localhost, or a host of 'masters' or of 'console.address'; or set 'tls' and 'access')");
        }
    }

    /**
     * Creates an authorizer that grants every caller full access.
     *
     * @param allowedHosts the host names allowed in the Host header, in addition to IP addresses
     */
    public static Authorizer allowAll(Set<String> allowedHosts) {
        return new Authorizer(true, null, new TreeMap<>(), null, true, allowedHosts);
    }

    /**
     * Creates an authorizer with the configured roles.
     *
     * @param rules identifies agent and master certificates, which get no role, except that a master listed by its
     *     master name can be a viewer; null without TLS
     * @param certificateRoles the roles, by a name in the certificate, or by {@code OU=} and a unit of its subject
     * @param tokens the token file; null if there is none
     * @param anonymousMetrics whether metrics are served without authentication
     * @param allowedHosts the host names allowed in the Host header, in addition to IP addresses
     */
    public static Authorizer of(
            @Nullable IdentityRules rules,
            SortedMap<String, AccessRole> certificateRoles,
            @Nullable TokenFile tokens,
            boolean anonymousMetrics,
            Set<String> allowedHosts) {
        return new Authorizer(false, rules, new TreeMap<>(certificateRoles), tokens, anonymousMetrics, allowedHosts);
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

    /** The problem with the token file; null while there is none. */
    public @Nullable Problem problem() {
        return tokens == null ? null : tokens.problem();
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
            Caller owner = tokens == null || !authorization.startsWith(BEARER)
                    ? null
                    : tokens.owner(authorization.substring(BEARER.length()).strip());
            if (owner == null) {
                throw new AdminException(
                        Kind.UNAUTHENTICATED,
                        tokens == null
                                ? "a token was sent, but the masters have no tokens configured (set access: tokens-file in their settings)"
                                : "unknown token (its hash must be in the masters' access: tokens-file)");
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
                        + " has no role (assign one to a name or to OU=UNIT under access: certificates in the masters' settings)");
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
     * @throws AdminException if the role is too low; the message names the caller, the caller's role and the needed role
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
