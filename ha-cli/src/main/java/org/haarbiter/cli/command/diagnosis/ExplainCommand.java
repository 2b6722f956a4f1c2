package org.haarbiter.cli.command.diagnosis;

import java.util.Arrays;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.IntStream;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.HactlCommand;
import org.haarbiter.cli.command.diagnosis.TroubleshootingGuide.Entry;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(name = "explain", description = "Explains a problem code: causes, impact and fix. Works without masters.")
public final class ExplainCommand extends HactlCommand {
    private static final int MAX_SUGGESTIONS = 5;

    /** A code is suggested if it contains at least this share of the three-letter sequences that were typed. */
    private static final double MIN_SIMILARITY = 0.5;

    @Parameters(
            paramLabel = "CODE",
            arity = "0..1",
            completionCandidates = CodeNames.class,
            description = "The code, in upper or lower case. Without it, all codes are listed.")
    private @Nullable String code;

    /** The codes, for shell completion. */
    static final class CodeNames implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return Arrays.stream(ProblemCode.values()).map(ProblemCode::name).iterator();
        }
    }

    @Override
    public int run() throws CliException {
        List<Entry> entries = TroubleshootingGuide.entries();
        if (code == null) {
            list(entries);
        } else {
            explain(find(entries, code));
        }
        return ExitCode.OK;
    }

    private void list(List<Entry> entries) throws CliException {
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(Map.of("codes", entries)));
            return;
        }
        String section = "";
        for (Entry entry : entries) {
            if (!entry.section().equals(section)) {
                section = entry.section();
                out().println(hactl().printer().bold(section));
            }
            out().println("  " + entry.code());
        }
    }

    private void explain(Entry entry) throws CliException {
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(entry));
            return;
        }
        out().println(hactl().printer().bold(entry.code()));
        out().println();
        TroubleshootingGuide.plainText(entry.description()).forEach(out()::println);
    }

    private static Entry find(List<Entry> entries, String input) throws CliException {
        String normalized = input.toUpperCase(Locale.ROOT).replace('-', '_');
        for (Entry entry : entries) {
            if (entry.code().equals(normalized)) {
                return entry;
            }
        }
        List<String> similar = entries.stream()
                .map(Entry::code)
                .filter(name -> similarity(normalized, name) >= MIN_SIMILARITY)
                .sorted(Comparator.comparingDouble(name -> -similarity(normalized, name)))
                .limit(MAX_SUGGESTIONS)
                .toList();
        throw new CliException(
                ExitCode.NOT_FOUND,
                "Unknown problem code '" + input + "'. "
                        + (similar.isEmpty() ? "" : "Similar codes: " + String.join(", ", similar) + ". ")
                        + "Run 'hactl explain' to list all codes.");
    }

    private static double similarity(String input, String name) {
        return IntStream.rangeClosed(3, input.length())
                .map(end -> name.contains(input.substring(end - 3, end)) ? 1 : 0)
                .average()
                .orElse(0);
    }
}
