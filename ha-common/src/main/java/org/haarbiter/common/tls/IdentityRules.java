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
 * The rules for which names in a certificate make its owner a master, or the agent of a member. One authority issues all
 * certificates. Without such names an agent's stolen key would pass for a master's, and a test master for a production master.
 *
 * @param agent the name that the certificate of a member's agent must have, with {@code {cluster}}, {@code {group}} and {@code {member}}
 * @param master the name that a master's certificate must have, with {@code {cluster}}, and {@code {name}} for any name
 * @param cluster the cluster whose masters and agents are trusted; null if it is unknown, and then no peer is trusted
 */
public record IdentityRules(
        String agent, String master, @Nullable String cluster) {
    /** The default rules, with the names that {@code scripts/make-certs.sh} writes. */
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
                        "agent-name", DEFAULTS.agent(), AGENT, "a name with {cluster}, {group} and {member} in it"),
                section.string(
                        "master-name",
                        DEFAULTS.master(),
                        MASTER,
                        "a name with {cluster} in it, and {name} for what differs"),
                null);
        String master = expand(rules.master, Map.of("cluster", "c1", "name", "m1"));
        section.check(
                !rules.isAnyAgent(new CertificateNames(List.of(master), List.of(), List.of())),
                "master-name",
                rules.master,
                "another than agent-name: " + master + " would be an agent, too");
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

    /** True if one of these names is that of some member's agent, in any cluster. */
    public boolean isAnyAgent(CertificateNames names) {
        return matches(names, agent, Map.of());
    }

    /**
     * A check that accepts the agents of this agent's group, as far as its own certificate shows the group.
     *
     * @param ownNames the certificate of an agent
     */
    public PeerVerifier sameGroupAs(CertificateNames ownNames) {
        Pattern pattern = pattern(agent, withClusterPattern(Map.of("group", "(?<group>" + ANY_NAME + ")")));
        for (String name : ownNames.names()) {
            Matcher matcher = pattern.matcher(name);
            if (matcher.matches()) {
                String group = matcher.group("group");
                return names -> isAgent(names, Map.of("group", Pattern.quote(group)))
                        ? null
                        : "its certificate is that of " + names + " (must be that of an agent of group " + group + ")";
            }
        }
        return names ->
                isAgent(names, Map.of()) ? null : "its certificate is that of " + names + " (must be an agent's)";
    }

    /** A check that accepts any agent of the cluster, whatever its group. */
    public PeerVerifier anyClusterAgent() {
        return names -> isAgent(names, Map.of())
                ? null
                : "its certificate is that of " + names + " (must be an agent's: " + agentName("GROUP", "MEMBER") + ")";
    }

    /** A check that accepts only the agent of this member. */
    public PeerVerifier agentOf(String group, String member) {
        return names -> isAgent(names, Map.of("group", Pattern.quote(group), "member", Pattern.quote(member)))
                ? null
                : "its certificate is that of " + names + " (must name " + agentName(group, member)
                        + ": an agent speaks for its own member only)";
    }

    /** Says whether the certificate's owner is an agent or a master, of any cluster; null if the owner is a person or another program. */
    public @Nullable String processKind(CertificateNames names) {
        return isAnyAgent(names) ? "an agent" : matches(names, master, Map.of()) ? "a master" : null;
    }

    /** A check that accepts any master of the cluster. An agent never passes as a master, whatever other names it has. */
    public PeerVerifier anyMaster() {
        return names -> !isAnyAgent(names) && matches(names, master, withClusterPattern(Map.of()))
                ? null
                : "its certificate is that of " + names + " (must name a master: "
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

    /** Fills in a template in one pass, so that a placeholder within a group's name isn't filled in a second time. */
    private static String expand(String template, Map<String, String> values) {
        return PLACEHOLDER
                .matcher(template)
                .replaceAll(placeholder ->
                        Matcher.quoteReplacement(values.getOrDefault(placeholder.group(1), placeholder.group())));
    }
}
