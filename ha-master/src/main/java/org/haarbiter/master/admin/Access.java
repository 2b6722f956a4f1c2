package org.haarbiter.master.admin;

import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.http.HostHeader;
import org.haarbiter.link.CertificateNames;
import org.haarbiter.link.PeerRules;
import org.haarbiter.master.admin.AdminException.Kind;
import org.haarbiter.words.Problem;
import org.jspecify.annotations.Nullable;

/** The access rules of the admin port: they give each caller a role. Thread-safe. */
public final class Access {
    /** The form of a caller's name in the switch log. */
    static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9@._:/+-]{0,99}");

    private static final String BEARER = "Bearer ";
    private static final String UNIT = "OU=";

    /**
     * The sender of a request.
     *
     * @param name the name that a certificate or a token proves; null if no proof is given or needed
     * @param role the caller's role
     */
    public record Caller(@Nullable String name, Role role) {}

    private final boolean everybody;

    /** The rules that recognize agents and masters, which may not use this port; null without TLS. */
    private final @Nullable PeerRules rules;

    private final SortedMap<String, Role> certificates;
    private final @Nullable TokenFile tokens;
    private final boolean openMetrics;
    private final Set<String> hosts;

    private Access(
            boolean everybody,
            @Nullable PeerRules rules,
            SortedMap<String, Role> certificates,
            @Nullable TokenFile tokens,
            boolean openMetrics,
            Set<String> hosts) {
        this.everybody = everybody;
        this.rules = rules;
        this.certificates = certificates;
        this.tokens = tokens;
        this.openMetrics = openMetrics;
        this.hosts = Set.copyOf(hosts);
    }

    /**
     * Checks that a request for this host may be answered ({@link HostHeader}). The check is for requests over a plain port that need no
     * authentication.
     *
     * @param host the header, with or without a port; null if the request has none
     * @throws AdminException if the host is foreign
     */
    void mayBeFor(@Nullable String host) throws AdminException {
        String name = HostHeader.foreign(host, hosts);
        if (name != null) {
            throw new AdminException(
                    Kind.FORBIDDEN,
                    "the request is for host '" + name
                            + "' (must be an address, localhost, or a host of 'masters' or of 'console.address'; or set 'tls' and 'access')");
        }
    }

    /**
     * Lets every caller that reaches the port do everything.
     *
     * @param hosts the host names by which the port is reached, besides addresses
     */
    public static Access everybody(Set<String> hosts) {
        return new Access(true, null, new TreeMap<>(), null, true, hosts);
    }

    /**
     * Creates access rules with the configured roles.
     *
     * @param rules the rules that recognize certificates of agents and masters, which have no role whatever else they name; null without
     *     TLS
     * @param certificates the roles, by a name in the certificate, or by {@code OU=} and a unit of its subject
     * @param tokens the token file; null if there is none
     * @param openMetrics whether metrics are for everybody
     * @param hosts the host names by which the port is reached, besides addresses
     */
    public static Access of(
            @Nullable PeerRules rules,
            SortedMap<String, Role> certificates,
            @Nullable TokenFile tokens,
            boolean openMetrics,
            Set<String> hosts) {
        return new Access(false, rules, new TreeMap<>(certificates), tokens, openMetrics, hosts);
    }

    /** The role of this word; null where there is none. */
    public static @Nullable Role role(String word) {
        for (Role role : Role.values()) {
            if (role.word().equals(word.toLowerCase(Locale.ROOT))) {
                return role;
            }
        }
        return null;
    }

    /** True if callers need no authentication. */
    boolean forEverybody() {
        return everybody;
    }

    /** Whether metrics are for everybody. */
    boolean openMetrics() {
        return openMetrics;
    }

    /** The problem with the token file; null while there is none. */
    public @Nullable Problem problem() {
        return tokens == null ? null : tokens.problem();
    }

    /**
     * Identifies the caller.
     *
     * @param names the names in the certificate that was shown
     * @param authorization the request's Authorization header; null if it has none
     * @throws AdminException if the caller isn't known
     */
    Caller caller(CertificateNames names, @Nullable String authorization) throws AdminException {
        if (everybody) {
            return new Caller(null, Role.ADMIN);
        }
        if (authorization != null) {
            Caller owner = tokens == null || !authorization.startsWith(BEARER)
                    ? null
                    : tokens.owner(authorization.substring(BEARER.length()).strip());
            if (owner == null) {
                throw new AdminException(
                        Kind.UNAUTHENTICATED,
                        tokens == null
                                ? "a token was sent, and these masters know no tokens (access: tokens-file in their settings)"
                                : "the token isn't known here (access: tokens-file in the masters' settings has its hash)");
            }
            return owner;
        }
        if (names.names().isEmpty()) {
            throw new AdminException(
                    Kind.UNAUTHENTICATED,
                    "who asks isn't known: neither a certificate nor a token was sent (hactl: --cert and --key, or"
                            + " --token-file; a certificate of another authority isn't sent)");
        }
        String machine = rules == null ? null : rules.machine(names);
        if (machine != null) {
            throw new AdminException(
                    Kind.FORBIDDEN,
                    "the certificate is that of " + machine + ", " + names + " (must be a person's or a program's)");
        }
        for (String name : names.names()) {
            Role role = certificates.get(name);
            if (role != null) {
                return new Caller(name, role);
            }
        }
        Role most = null;
        for (String unit : names.units()) {
            Role role = certificates.get(UNIT + unit);
            if (role != null && (most == null || role.covers(most))) {
                most = role;
            }
        }
        if (most != null) {
            return new Caller(firstName(names), most);
        }
        throw new AdminException(
                Kind.FORBIDDEN,
                "the certificate of " + names + " has no role here (access: certificates in the masters' settings gives"
                        + " one to a name or to OU=UNIT)");
    }

    private static String firstName(CertificateNames names) throws AdminException {
        String name = names.names().get(0);
        if (!NAME.matcher(name).matches()) {
            throw new AdminException(
                    Kind.FORBIDDEN,
                    "the certificate's name '" + name + "' can't stand in the switch log (must match " + NAME + ")");
        }
        return name;
    }

    /**
     * Checks that the caller has the needed role.
     *
     * @throws AdminException if the role is too low; the message names the caller, the caller's role and the needed role
     */
    static void require(Caller caller, Role needed, String what) throws AdminException {
        if (!caller.role().covers(needed)) {
            throw new AdminException(
                    Kind.FORBIDDEN,
                    caller.name() + " is " + caller.role().phrase() + ", and " + what + " needs " + needed.phrase());
        }
    }

    /** The problem with a mapping of certificates to roles; null if there is none. */
    public static @Nullable String problem(Map<String, String> certificates) {
        for (Map.Entry<String, String> each : certificates.entrySet()) {
            String name = each.getKey().startsWith(UNIT) ? each.getKey().substring(UNIT.length()) : each.getKey();
            if (!each.getKey().startsWith(UNIT) && !NAME.matcher(name).matches()) {
                return "'" + name + "' (must be a name in a certificate, or OU=UNIT)";
            }
            if (role(each.getValue()) == null) {
                return each.getKey() + ": '" + each.getValue() + "' (must be viewer, operator or admin)";
            }
        }
        return null;
    }
}
