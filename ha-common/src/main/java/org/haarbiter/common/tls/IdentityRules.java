package org.haarbiter.common.tls;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * The rules that map certificate names to masters and member agents. One CA issues all certificates, so without these
 * names a stolen agent key could impersonate a master, and a test master a production master.
 *
 * @param agent the name template for an agent's certificate, with {@code {cluster}}, {@code {group}} and
 *     {@code {member}}
 * @param master the name template for a master's certificate, with {@code {cluster}}, and {@code {name}} for any name
 * @param cluster the cluster whose masters and agents are trusted; null if unknown, in which case no peer is trusted
 */
public record IdentityRules(
        String agent, String master, @Nullable String cluster) {
    /** The default rules, with the names that {@code scripts/bin/make-certs.sh} writes. */
    public static final IdentityRules DEFAULTS = new IdentityRules(
            "ha-arbiter://{cluster}/agent/{group}/{member}", "ha-arbiter://{cluster}/master/{name}", null);

    private static final Pattern AGENT = Pattern.compile("(?=.*\\{cluster})(?=.*\\{group})(?=.*\\{member})\\S{1,200}");
    private static final Pattern MASTER = Pattern.compile("(?=.*\\{cluster})\\S{1,200}");
    private static final Pattern PLACEHOLDER = Pattern.compile("\\{(cluster|group|member|name)}");
    private static final String ANY_NAME = "[A-Za-z0-9][A-Za-z0-9._-]{0,62}";

    /** A regular expression that matches nothing. */
    private static final String NO_NAME = "(?!)";

    /** Reads the rules from the section {@code tls}. */
    static IdentityRules read(SettingsSection section) {
        IdentityRules rules = new IdentityRules(
                section.string(
                        "agent-name", DEFAULTS.agent(), AGENT, "a name that contains {cluster}, {group} and {member}"),
                section.string(
                        "master-name",
                        DEFAULTS.master(),
                        MASTER,
                        "a name that contains {cluster}, with {name} for the variable part"),
                null);
        String master = expand(rules.master, Map.of("cluster", "c1", "name", "m1"));
        section.check(
                !rules.isAnyAgent(new CertificateNames(List.of(master), List.of(), List.of())),
                "master-name",
                rules.master,
                "must not overlap with agent-name: " + master + " would also identify an agent");
        return rules;
    }

    /** A copy of these rules for this cluster; null if the cluster is unknown. */
    public IdentityRules withCluster(@Nullable String newCluster) {
        return new IdentityRules(agent, master, newCluster);
    }

    /** The cluster that a certificate names; null if it names none. */
    public @Nullable String clusterOf(CertificateNames names) {
        return Stream.of(agent, master)
                .map(template -> pattern(template, Map.of("cluster", "(?<cluster>" + ANY_NAME + ")")))
                .flatMap(pattern -> names.names().stream().map(pattern::matcher))
                .filter(Matcher::matches)
                .map(matcher -> matcher.group("cluster"))
                .findFirst()
                .orElse(null);
    }

    /** The name that the certificate of this member's agent must have. */
    public String agentName(String group, String member) {
        return expand(
                agent, Map.of("cluster", cluster == null ? "CLUSTER" : cluster, "group", group, "member", member));
    }

    /** Whether one of the names is an agent's, in any cluster. */
    public boolean isAnyAgent(CertificateNames names) {
        return matches(names, agent, Map.of());
    }

    /**
     * A verifier that accepts the agents of this agent's group, or of any group if its own certificate identifies none.
     *
     * @param ownNames the names in this agent's certificate
     */
    public PeerVerifier sameGroupAs(CertificateNames ownNames) {
        Pattern pattern = pattern(agent, withClusterPattern(Map.of("group", "(?<group>" + ANY_NAME + ")")));
        for (String name : ownNames.names()) {
            Matcher matcher = pattern.matcher(name);
            if (matcher.matches()) {
                String group = matcher.group("group");
                return names -> isAgent(names, Map.of("group", Pattern.quote(group)))
                        ? null
                        : "its certificate belongs to " + names + " (must belong to an agent of group " + group + ")";
            }
        }
        return names ->
                isAgent(names, Map.of()) ? null : "its certificate belongs to " + names + " (must be an agent's)";
    }

    /** A verifier that accepts any agent of the cluster. */
    public PeerVerifier anyClusterAgent() {
        return names -> isAgent(names, Map.of())
                ? null
                : "its certificate belongs to " + names + " (must be an agent's: " + agentName("GROUP", "MEMBER") + ")";
    }

    /** A verifier that accepts only the agent of this member. */
    public PeerVerifier agentOf(String group, String member) {
        return names -> isAgent(names, Map.of("group", Pattern.quote(group), "member", Pattern.quote(member)))
                ? null
                : "its certificate belongs to " + names + " (must name " + agentName(group, member)
                        + ": an agent may act only for its own member)";
    }

    /** The name that identifies the certificate's owner as a master of any cluster; null if it is not a master. */
    public @Nullable String masterName(CertificateNames names) {
        return isAnyAgent(names)
                ? null
                : names.names().stream()
                        .filter(pattern(master, Map.of()).asMatchPredicate())
                        .findFirst()
                        .orElse(null);
    }

    /**
     * Describes the certificate's owner as an agent or a master, of any cluster; null if it is a user or another
     * program.
     */
    public @Nullable String processKind(CertificateNames names) {
        return isAnyAgent(names) ? "an agent" : matches(names, master, Map.of()) ? "a master" : null;
    }

    /**
     * A verifier that accepts any master of the cluster. An agent is never accepted as a master, regardless of its
     * other names.
     */
    public PeerVerifier anyMaster() {
        return names -> !isAnyAgent(names) && matches(names, master, withClusterPattern(Map.of()))
                ? null
                : "its certificate belongs to " + names + " (must name a master: "
                        + expand(master, cluster == null ? Map.of() : Map.of("cluster", cluster)) + ")";
    }

    private boolean isAgent(CertificateNames names, Map<String, String> patterns) {
        return matches(names, agent, withClusterPattern(patterns));
    }

    private Map<String, String> withClusterPattern(Map<String, String> patterns) {
        Map<String, String> merged = new HashMap<>(patterns);
        merged.put("cluster", cluster == null ? NO_NAME : Pattern.quote(cluster));
        return merged;
    }

    private static boolean matches(CertificateNames names, String template, Map<String, String> patterns) {
        Pattern pattern = pattern(template, patterns);
        return names.names().stream().anyMatch(name -> pattern.matcher(name).matches());
    }

    /**
     * The pattern for the names that fit a template.
     *
     * @param patterns regular expressions for some of the template's placeholders; the others match any name
     */
    private static Pattern pattern(String template, Map<String, String> patterns) {
        StringBuilder text = new StringBuilder();
        Matcher placeholder = PLACEHOLDER.matcher(template);
        int end = 0;
        while (placeholder.find()) {
            text.append(Pattern.quote(template.substring(end, placeholder.start())))
                    .append(patterns.getOrDefault(placeholder.group(1), ANY_NAME));
            end = placeholder.end();
        }
        return Pattern.compile(
                text.append(Pattern.quote(template.substring(end))).toString());
    }

    /** Expands a template in one pass, so that a placeholder within a group name is not expanded again. */
    private static String expand(String template, Map<String, String> values) {
        return PLACEHOLDER
                .matcher(template)
                .replaceAll(placeholder ->
                        Matcher.quoteReplacement(values.getOrDefault(placeholder.group(1), placeholder.group())));
    }
}
