package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Reader;
import java.io.Writer;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.CommandSyntax;
import org.haarbiter.cli.command.diagnosis.CheckReport;
import org.haarbiter.cli.command.diagnosis.TroubleshootingGuide;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.EndpointGroupView;
import org.haarbiter.common.api.EndpointsView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.PlanView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.api.SiteView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.docs.GeneratedPage;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/**
 * Checks that the marked sections of the hactl reference match the command definitions; -Ddocs.rewrite=true regenerates
 * them. The text between them is maintained manually.
 */
class HactlPageTest {
    private static final Path PAGE = Path.of("..", "docs", "reference/hactl.md");
    private static final Path README = Path.of("..", "README.md");

    /** A command in a code span, and the word that follows it. */
    private static final Pattern COMMAND_MENTION =
            Pattern.compile("`hactl (?:-o json )?([a-z][a-z-]*)(?: ([^ `]+))?[^`]*`");

    @Test
    void referenceMatchesCommands() throws IOException {
        Map<String, String> sections = generateSections(root());
        GeneratedPage page = new GeneratedPage(PAGE);
        assertThat(page.sectionNames()).containsExactlyElementsOf(sections.keySet());
        page.checkSections(sections);
    }

    @Test
    void everyCommandHasExample() throws IOException {
        String page = Files.readString(PAGE);
        for (String command : commands(root()).keySet()) {
            int section = page.indexOf("## hactl " + command + "\n");
            assertThat(section).as("section of hactl %s", command).isNotNegative();
            int end = page.indexOf("\n## ", section + 1);
            assertThat(page.substring(section, end < 0 ? page.length() : end))
                    .as("section of hactl %s", command)
                    .containsPattern("(?m)^ {4}\\$ .*hactl (-o json )?" + command);
        }
    }

    @Test
    void everyDocumentedCommandExists() throws IOException {
        List<Path> pages = new ArrayList<>(List.of(README));
        try (Stream<Path> docs = Files.walk(Path.of("..", "docs"))) {
            docs.filter(file -> file.toString().endsWith(".md")).forEach(pages::add);
        }
        List<String> unknown = new ArrayList<>();
        CommandSpec root = root();
        for (Path page : pages) {
            for (MatchResult mention :
                    COMMAND_MENTION.matcher(Files.readString(page)).results().toList()) {
                CommandLine command = root.subcommands().get(mention.group(1));
                String next = mention.group(2);
                boolean known = command != null
                        && (next == null
                                || command.getSubcommands().isEmpty()
                                || command.getCommandSpec().userObject() instanceof ArbiterCommand
                                || command.getSubcommands().containsKey(next));
                if (!known) {
                    unknown.add(page.getFileName() + ": " + mention.group());
                }
            }
        }
        assertThat(unknown).isEmpty();
    }

    @Test
    void commandNamesMatchClassNames() {
        // Hactl derives the name from the class to decide which commands to load.
        root().subcommands()
                .forEach((name, command) -> assertThat(Hactl.commandName(
                                command.getCommandSpec().userObject().getClass()))
                        .isEqualTo(name));
    }

    private static CommandSpec root() {
        CliEnvironment environment = new CliEnvironment(
                Map.of(),
                List.of(),
                "alice@desk",
                false,
                new BufferedReader(Reader.nullReader()),
                new PrintWriter(Writer.nullWriter()),
                new PrintWriter(Writer.nullWriter()));
        return new Hactl(environment).commandLine().getCommandSpec();
    }

    /** The runnable commands by path, in help order. */
    private static Map<String, CommandSpec> commands(CommandSpec root) {
        Map<String, CommandSpec> commands = new LinkedHashMap<>();
        collect(root, "", commands);
        return commands;
    }

    private static void collect(CommandSpec spec, String path, Map<String, CommandSpec> commands) {
        if (spec.subcommands().isEmpty() || spec.userObject() instanceof ArbiterCommand) {
            commands.put(path, spec);
        }
        spec.subcommands()
                .forEach((name, command) ->
                        collect(command.getCommandSpec(), path.isEmpty() ? name : path + " " + name, commands));
    }

    private static Map<String, String> generateSections(CommandSpec root) {
        Map<String, String> sections = new LinkedHashMap<>();
        StringBuilder common = new StringBuilder(tableHeader("Option"));
        root.options().forEach(option -> common.append(row(option)));
        sections.put("common options", common.toString());
        StringBuilder codes = new StringBuilder(tableHeader("Exit code"));
        root.usageMessage()
                .exitCodeList()
                .forEach((code, description) -> codes.append("| ")
                        .append(code)
                        .append(" | ")
                        .append(description)
                        .append(" |\n"));
        sections.put("exit codes", codes.toString());
        sections.put("json", json());
        commands(root).forEach((path, spec) -> sections.put(path, command(spec)));
        return sections;
    }

    private static String tableHeader(String first) {
        return "\n| " + first + " | Description |\n| --- | --- |\n";
    }

    private static String command(CommandSpec spec) {
        StringBuilder text = new StringBuilder("\n");
        text.append("    ").append(CommandSyntax.synopsis(spec)).append("\n\n");
        text.append(String.join("\n\n", spec.usageMessage().description())).append('\n');
        List<OptionSpec> ownOptions = HelpFormatter.ownOptions(spec);
        if (!ownOptions.isEmpty() || !spec.positionalParameters().isEmpty()) {
            text.append(tableHeader("Argument"));
            for (PositionalParamSpec parameter : spec.positionalParameters()) {
                text.append("| `")
                        .append(parameter.paramLabel())
                        .append(parameter.required() || parameter.group() != null ? "` | " : "` (optional) | ")
                        .append(describe(parameter))
                        .append(" |\n");
            }
            ownOptions.forEach(option -> text.append(row(option)));
        }
        return text.toString();
    }

    private static String row(OptionSpec option) {
        return "| `" + CommandSyntax.term(option) + "`"
                + (option.required() && option.group() == null ? " (required)" : "")
                + " | " + describe(option) + " |\n";
    }

    private static String describe(ArgSpec argument) {
        String text = String.join(" ", argument.description());
        String alternative =
                argument.group() != null && argument.group().multiplicity().equals(CommandLine.Range.valueOf("1"))
                        ? " Exactly one of "
                                + argument.group().args().stream()
                                        .map(a -> a instanceof OptionSpec o ? o.longestName() : a.paramLabel())
                                        .map(name -> "`" + name + "`")
                                        .collect(Collectors.joining(", "))
                                + " is required."
                        : "";
        return (text + alternative).replace("|", "\\|");
    }

    private static String json() {
        Map<String, Class<? extends Record>> responses = new LinkedHashMap<>();
        responses.put("hactl -o json status", StatusView.class);
        responses.put("hactl -o json group list", StatusView.class);
        responses.put("hactl -o json group show GROUP", GroupView.class);
        responses.put("hactl -o json why GROUP", WhyView.class);
        responses.put("hactl -o json check", CheckReport.class);
        responses.put("hactl -o json explain CODE", TroubleshootingGuide.Entry.class);
        responses.put("hactl -o json plan GROUP", PlanView.class);
        responses.put("hactl -o json evacuate SITE --dry-run", SiteView.class);
        responses.put("hactl -o json endpoint list", EndpointsView.class);
        responses.put("hactl -o json endpoint show NAME", EndpointGroupView.class);
        responses.put("hactl -o json log GROUP", AuditLogView.class);
        responses.put("hactl -o json report", ReportView.class);
        responses.put("hactl -o json master list", MastersView.class);
        responses.put("hactl -o json version", VersionCommand.Report.class);
        responses.put("an error", Hactl.ErrorReport.class);
        responses.put("a command that changes state, accepted or rejected", CommandResult.class);
        StringBuilder text = new StringBuilder("\n| Command | Fields |\n| --- | --- |\n");
        responses.forEach(
                (command, type) -> text.append(command.startsWith("hactl") ? "| `" + command + "`" : "| " + command)
                        .append(" | ")
                        .append(fields(type).map(name -> "`" + name + "`").collect(Collectors.joining(", ")))
                        .append(" |\n"));
        return text.toString();
    }

    /** The JSON fields of a record. */
    private static Stream<String> fields(Class<?> type) {
        return Arrays.stream(type.getRecordComponents()).map(RecordComponent::getName);
    }
}
