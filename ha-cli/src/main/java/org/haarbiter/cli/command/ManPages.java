package org.haarbiter.cli.command;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.Reader;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.GZIPOutputStream;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.command.base.CommandSyntax;
import picocli.AutoComplete;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/**
 * Generates the man pages and the completion script for the packages from the command definitions. Called by the build.
 */
public final class ManPages {
    private ManPages() {}

    /**
     * Writes the subdirectories {@code man} and {@code completion}.
     *
     * @param arguments the output directory, the version, and the build timestamp, whose leading date appears on the
     *     pages
     */
    public static void main(String[] arguments) throws IOException {
        Path directory = Path.of(arguments[0]);
        Path man = Files.createDirectories(directory.resolve("man"));
        for (Map.Entry<String, String> page :
                generate(arguments[1], arguments[2].substring(0, 10)).entrySet()) {
            try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(man.resolve(page.getKey() + ".1.gz")))) {
                out.write(page.getValue().getBytes(StandardCharsets.UTF_8));
            }
        }
        Path completion = Files.createDirectories(directory.resolve("completion"));
        Files.writeString(completion.resolve("hactl"), AutoComplete.bash("hactl", root().commandLine()));
    }

    private static Hactl root() {
        return new Hactl(new CliEnvironment(
                Map.of(),
                List.of(),
                "",
                false,
                new BufferedReader(Reader.nullReader()),
                new PrintWriter(Writer.nullWriter()),
                new PrintWriter(Writer.nullWriter())));
    }

    /** The pages by name, in roff. */
    static Map<String, String> generate(String version, String date) {
        Map<String, String> pages = new TreeMap<>();
        addPage(root().commandLine().getCommandSpec(), "hactl", version, date, pages);
        return pages;
    }

    private static void addPage(
            CommandSpec spec, String commandPath, String version, String date, Map<String, String> pages) {
        String name = commandPath.replace(' ', '-');
        StringBuilder page = new StringBuilder();
        page.append(".TH \"").append(escape(name.toUpperCase(Locale.ROOT))).append("\" 1 \"");
        page.append(date).append("\" \"HA Arbiter ").append(version).append("\" \"HA Arbiter\"\n");
        String[] description = spec.usageMessage().description();
        String fullDescription = String.join(" ", description);
        page.append(".SH NAME\n").append(escape(name)).append(" \\- ").append(escape(HelpFormatter.summary(spec)));
        page.append("\n.SH SYNOPSIS\n")
                .append(escape(CommandSyntax.synopsis(spec)))
                .append("\n.SH DESCRIPTION\n")
                .append(escape(fullDescription))
                .append('\n');
        if (!spec.positionalParameters().isEmpty()) {
            page.append(".SH ARGUMENTS\n");
            for (PositionalParamSpec parameter : spec.positionalParameters()) {
                appendItem(page, parameter.paramLabel(), parameter.description());
            }
        }
        if (!spec.subcommands().isEmpty()) {
            page.append(".SH COMMANDS\n");
            spec.subcommands()
                    .forEach((subcommand, command) -> appendItem(
                            page,
                            commandPath + " " + subcommand,
                            command.getCommandSpec().usageMessage().description()));
        }
        page.append(".SH OPTIONS\n");
        for (OptionSpec option : spec.options()) {
            appendItem(page, CommandSyntax.term(option), option.description());
        }
        if (spec.parent() == null) {
            page.append(".SH EXIT STATUS\n");
            spec.usageMessage()
                    .exitCodeList()
                    .forEach((code, explanation) -> appendItem(page, code, new String[] {explanation}));
            page.append(".SH FILES\n");
            appendItem(page, "~/.config/ha-arbiter/hactl.yaml, /etc/ha-arbiter/hactl.yaml", new String[] {
                "The masters' addresses and your credentials; the first file that exists is used."
            });
        }
        page.append(".SH SEE ALSO\n");
        page.append(spec.parent() == null ? "/usr/share/doc/ha\\-arbiter\\-cli/reference/hactl.md" : ".BR hactl (1)")
                .append('\n');
        pages.put(name, page.toString());
        spec.subcommands()
                .forEach((subcommand, command) ->
                        addPage(command.getCommandSpec(), commandPath + " " + subcommand, version, date, pages));
    }

    private static void appendItem(StringBuilder page, String term, String[] description) {
        page.append(".TP\n.B ")
                .append(escape(term))
                .append('\n')
                .append(escape(String.join(" ", description)))
                .append('\n');
    }

    /**
     * Escapes text for roff, where a backslash starts an escape, a leading dot or apostrophe starts a request, and a
     * plain minus is typeset as a hyphen.
     */
    private static String escape(String plain) {
        String escaped = plain.replace("\\", "\\e").replace("-", "\\-").replace("\n", " ");
        return escaped.startsWith(".") || escaped.startsWith("'") ? "\\&" + escaped : escaped;
    }
}
