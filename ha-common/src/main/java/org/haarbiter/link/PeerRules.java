package org.haarbiter.link;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.settings.Section;
import org.jspecify.annotations.Nullable;

/**
 * The rules for which names in a certificate make its owner a master, or the agent of a member. One authority issues all
 * certificates. Without such names an agent's stolen key would pass for a master's, and a test master for a production master.
 *
 * @param agent the name that the certificate of a member's agent must have, with {@code {cluster}}, {@code {group}} and {@code {member}}
 * @param master the name that a master's certificate must have, with {@code {cluster}}, and {@code {name}} for any name
 * @param cluster the cluster whose masters and agents are trusted; null if it is unknown, and then no peer is trusted
 */
public record PeerRules(
        String agent, String master, @Nullable String cluster) {
    /** The default rules, with the names that {@code scripts/make-certs.sh} writes. */
    public static final PeerRules USUAL = new PeerRules(
            "ha-arbiter://{cluster}/agent/{group}/{member}", "ha-arbiter://{cluster}/master/{name}", null);

    private static final Pattern AGENT = Pattern.compile("(?=.*\\{cluster})(?=.*\\{group})(?=.*\\{member})\\S{1,200}");
    private static final Pattern MASTER = Pattern.compile("(?=.*\\{cluster})\\S{1,200}");
    private static final Pattern HOLE = Pattern.compile("\\{(cluster|group|member|name)}");
    private static final String ANY_NAME = "[A-Za-z0-9][A-Za-z0-9._-]{0,62}";

    /** A regular expression that matches nothing. */
    private static final String NO_NAME = "(?!)";

    /** Reads the rules from the section {@code tls}. */
    static PeerRules read(Section section) {
        PeerRules rules = new PeerRules(
                section.string("agent-name", USUAL.agent(), AGENT, "a name with {cluster}, {group} and {member} in it"),
                section.string(
                        "master-name",
                        USUAL.master(),
                        MASTER,
                        "a name with {cluster} in it, and {name} for what differs"),
                null);
        String master = filled(rules.master, Map.of("cluster", "c1", "name", "m1"));
        section.check(
                !rules.anyAgent(new CertificateNames(List.of(master), List.of(), List.of())),
                "master-name",
                rules.master,
                "another than agent-name: " + master + " would be an agent, too");
        return rules;
    }

    /** A copy of these rules for this cluster; null if the cluster is unknown. */
    public PeerRules in(@Nullable String itsCluster) {
        return new PeerRules(agent, master, itsCluster);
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
        return filled(
                agent, Map.of("cluster", cluster == null ? "CLUSTER" : cluster, "group", group, "member", member));
    }

    /** True if one of these names is that of some member's agent, in any cluster. */
    public boolean anyAgent(CertificateNames names) {
        return matches(names, agent, Map.of());
    }

    /**
     * A check that accepts the agents of this agent's group, as far as its own certificate shows the group.
     *
     * @param own the certificate of an agent
     */
    public PeerCheck siblingOf(CertificateNames own) {
        Pattern pattern = pattern(agent, known(Map.of("group", "(?<group>" + ANY_NAME + ")")));
        for (String name : own.names()) {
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
    PeerCheck anyAgentHere() {
        return names -> isAgent(names, Map.of())
                ? null
                : "its certificate is that of " + names + " (must be an agent's: " + agentName("GROUP", "MEMBER") + ")";
    }

    /** A check that accepts only the agent of this member. */
    public PeerCheck agentOf(String group, String member) {
        return names -> isAgent(names, Map.of("group", Pattern.quote(group), "member", Pattern.quote(member)))
                ? null
                : "its certificate is that of " + names + " (must name " + agentName(group, member)
                        + ": an agent speaks for its own member only)";
    }

    /** Says whether the certificate's owner is an agent or a master, of any cluster; null if the owner is a person or another program. */
    public @Nullable String machine(CertificateNames names) {
        return anyAgent(names) ? "an agent" : matches(names, master, Map.of()) ? "a master" : null;
    }

    /** A check that accepts any master of the cluster. An agent never passes as a master, whatever other names it has. */
    public PeerCheck anyMaster() {
        return names -> !anyAgent(names) && matches(names, master, known(Map.of()))
                ? null
                : "its certificate is that of " + names + " (must name a master: "
                        + filled(master, cluster == null ? Map.of() : Map.of("cluster", cluster)) + ")";
    }

    private boolean isAgent(CertificateNames names, Map<String, String> known) {
        return matches(names, agent, known(known));
    }

    private Map<String, String> known(Map<String, String> more) {
        Map<String, String> all = new HashMap<>(more);
        all.put("cluster", cluster == null ? NO_NAME : Pattern.quote(cluster));
        return all;
    }

    private static boolean matches(CertificateNames names, String template, Map<String, String> known) {
        Pattern pattern = pattern(template, known);
        return names.names().stream().anyMatch(name -> pattern.matcher(name).matches());
    }

    /**
     * The pattern for the names that fit a template.
     *
     * @param known regular expressions for some of the template's placeholders; the others match any name
     */
    private static Pattern pattern(String template, Map<String, String> known) {
        StringBuilder text = new StringBuilder();
        Matcher hole = HOLE.matcher(template);
        int end = 0;
        while (hole.find()) {
            text.append(Pattern.quote(template.substring(end, hole.start())))
                    .append(known.getOrDefault(hole.group(1), ANY_NAME));
            end = hole.end();
        }
        return Pattern.compile(
                text.append(Pattern.quote(template.substring(end))).toString());
    }

    /** Fills in a template in one pass, so that a placeholder within a group's name isn't filled in a second time. */
    private static String filled(String template, Map<String, String> values) {
        return HOLE.matcher(template)
                .replaceAll(hole -> Matcher.quoteReplacement(values.getOrDefault(hole.group(1), hole.group())));
    }
}
