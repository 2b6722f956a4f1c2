package org.haarbiter.master.admin;

import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * The {@code console} section of the shared settings.
 *
 * @param enabled false if the masters serve no console
 * @param address the console's public URL, without a path; empty to use each master's own address
 * @param links URLs of other tools, by title; may contain {@code {group}}, {@code {member}} or {@code {site}}
 * @param clusters the masters' admin addresses of other arbiter clusters to show on the overview page, by cluster name
 */
public record ConsoleSettings(
        boolean enabled, String address, SortedMap<String, String> links, SortedMap<String, List<HostPort>> clusters) {
    /** A console without links. */
    public static final ConsoleSettings DEFAULTS = new ConsoleSettings(true, "", new TreeMap<>(), new TreeMap<>());

    private static final Pattern ADDRESS =
            Pattern.compile("https?://(?:[A-Za-z0-9]++(?:[.-]++[A-Za-z0-9]++)*+|\\[[0-9A-Fa-f:]+\\])(?::\\d{1,5})?");

    /**
     * No other scheme: {@code javascript:} would run in the page. The repetition is possessive, or each character would
     * take stack space.
     */
    private static final Pattern LINK = Pattern.compile("https?://(?:[^\\s{}]|\\{(?:group|member|site)\\}){1,1000}+");

    public ConsoleSettings {
        links = Collections.unmodifiableSortedMap(new TreeMap<>(links));
        clusters = Collections.unmodifiableSortedMap(new TreeMap<>(clusters));
    }

    /** Reads the section and records all errors in it. */
    public static ConsoleSettings read(SettingsSection section) {
        TreeMap<String, String> links = new TreeMap<>(section.stringMap("links"));
        links.forEach((title, link) -> section.check(
                LINK.matcher(link).matches(),
                "links",
                "'" + link + "' for " + title,
                "must begin with http:// or https://, and may contain {group}, {member} and {site}"));
        TreeMap<String, List<HostPort>> clusters = new TreeMap<>();
        section.sectionMap("clusters")
                .forEach((name, cluster) -> clusters.put(name, cluster.hostPorts("masters", 1, 15)));
        return new ConsoleSettings(
                section.flag("enabled", true),
                section.string(
                        "address", "", ADDRESS, "an address without a path, such as https://arbiter.db.example:7301"),
                links,
                clusters);
    }

    /** The host of the {@link #address}, in lower case; null if there is none. */
    public @Nullable String host() {
        return address.isEmpty()
                ? null
                : address.toLowerCase(Locale.ROOT)
                        .replaceFirst("^https?://", "")
                        .replaceFirst(":\\d+$", "");
    }
}
