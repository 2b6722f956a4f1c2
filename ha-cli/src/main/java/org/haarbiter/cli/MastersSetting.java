package org.haarbiter.cli;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.settings.Section;
import org.haarbiter.settings.SettingsException;
import org.haarbiter.settings.SettingsReader;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * The masters' addresses and the caller's credentials. Each value comes from the command line, the environment or a settings file,
 * in this order.
 *
 * @param masters the masters' admin addresses
 * @param ca the authority that issues the masters' certificates; null for plain HTTP
 * @param certificate the caller's certificate; null for none
 * @param key the certificate's key; given exactly when {@code certificate} is
 * @param tokenFile a file that holds the caller's token; null for none
 */
record MastersSetting(
        List<Endpoint> masters,
        @Nullable Path ca,
        @Nullable Path certificate,
        @Nullable Path key,
        @Nullable Path tokenFile) {

    /** The name of the only cluster where the settings name none. */
    static final String UNNAMED = "";

    /** The values from the command line; each is null if it wasn't given. */
    record Options(
            @Nullable String masters,
            @Nullable Path ca,
            @Nullable Path certificate,
            @Nullable Path key,
            @Nullable Path tokenFile) {}

    /** Settings for plain HTTP, without credentials. */
    static MastersSetting plain(List<Endpoint> masters) {
        return new MastersSetting(masters, null, null, null, null);
    }

    /**
     * The clusters that a command may be for, by name. That is one without a name, unless the file has {@code clusters} and no
     * masters are given in another way.
     */
    static SortedMap<String, MastersSetting> find(Options options, Surroundings surroundings) throws CliException {
        SortedMap<String, MastersSetting> written = file(surroundings);
        String variable = surroundings.environment().get("HA_MASTERS");
        MastersSetting usual = Objects.requireNonNull(written.get(UNNAMED));
        if (options.masters() != null || (variable != null && !variable.isBlank())) {
            List<Endpoint> masters = options.masters() != null
                    ? parse("--masters", options.masters())
                    : parse("HA_MASTERS", Objects.requireNonNull(variable));
            return new TreeMap<>(Map.of(UNNAMED, usual.with(masters, options, surroundings.environment())));
        }
        if (usual.masters().isEmpty() && written.size() == 1) {
            throw new CliException(
                    ExitCode.USAGE,
                    "it isn't said where the masters are: give --masters HOST:PORT,... (their admin addresses), set"
                            + " HA_MASTERS, or write 'masters: [\"HOST:PORT\"]' to "
                            + surroundings.settingsFiles().get(0));
        }
        TreeMap<String, MastersSetting> found = new TreeMap<>();
        for (Map.Entry<String, MastersSetting> each : written.entrySet()) {
            MastersSetting setting = each.getValue();
            if (!setting.masters().isEmpty()) {
                found.put(each.getKey(), setting.with(setting.masters(), options, surroundings.environment()));
            }
        }
        return found;
    }

    private MastersSetting with(List<Endpoint> addresses, Options options, Map<String, String> environment)
            throws CliException {
        MastersSetting setting = new MastersSetting(
                addresses,
                first(options.ca(), environment.get("HA_CA"), ca),
                first(options.certificate(), environment.get("HA_CERT"), certificate),
                first(options.key(), environment.get("HA_KEY"), key),
                first(options.tokenFile(), environment.get("HA_TOKEN_FILE"), tokenFile));
        if ((setting.certificate() == null) != (setting.key() == null)) {
            throw new CliException(
                    ExitCode.USAGE, "--cert and --key: one of them is missing (must be given both or neither)");
        }
        if (setting.certificate() != null && setting.ca() == null) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--cert: given without --ca (must be given with the file of who issues the masters' certificates)");
        }
        return setting;
    }

    private static @Nullable Path first(@Nullable Path option, @Nullable String variable, @Nullable Path written) {
        if (option != null) {
            return option;
        }
        return variable != null && !variable.isBlank() ? Path.of(variable) : written;
    }

    private static SortedMap<String, MastersSetting> file(Surroundings surroundings) throws CliException {
        for (Path file : surroundings.settingsFiles()) {
            if (Files.exists(file)) {
                try {
                    return SettingsReader.file(file).read(MastersSetting::from);
                } catch (SettingsException e) {
                    throw new CliException(ExitCode.USAGE, String.valueOf(e.getMessage()));
                }
            }
        }
        return new TreeMap<>(Map.of(UNNAMED, plain(List.of())));
    }

    /** The file's own keys under {@link #UNNAMED}, and its clusters. These take from the former what they don't say. */
    static SortedMap<String, MastersSetting> from(Section root) {
        Map<String, Section> clusters = root.sectionMap("clusters");
        boolean one = !root.has("clusters") || root.has("masters");
        root.check(!one || clusters.isEmpty(), "masters", "given beside clusters", "must be one of both");
        MastersSetting usual = read(root, one ? root.endpoints("masters", 1, 15) : List.of(), plain(List.of()));
        TreeMap<String, MastersSetting> all = new TreeMap<>(Map.of(UNNAMED, usual));
        clusters.forEach((name, cluster) -> all.put(name, read(cluster, cluster.endpoints("masters", 1, 15), usual)));
        return all;
    }

    private static MastersSetting read(Section section, List<Endpoint> masters, MastersSetting usual) {
        return new MastersSetting(
                masters,
                path(section, "ca", usual.ca()),
                path(section, "certificate", usual.certificate()),
                path(section, "key", usual.key()),
                path(section, "token-file", usual.tokenFile()));
    }

    private static @Nullable Path path(Section section, String key, @Nullable Path usual) {
        return section.has(key) ? section.path(key) : usual;
    }

    private static List<Endpoint> parse(String from, String text) throws CliException {
        List<Endpoint> masters = new ArrayList<>();
        for (String part : text.split("[,\\s]+", -1)) {
            if (!part.isEmpty()) {
                try {
                    masters.add(Endpoint.parse(part));
                } catch (IllegalArgumentException e) {
                    throw new CliException(ExitCode.USAGE, from + ": " + e.getMessage());
                }
            }
        }
        if (masters.isEmpty()) {
            throw new CliException(ExitCode.USAGE, from + ": '" + text + "' (must be HOST:PORT,...)");
        }
        return masters;
    }
}
