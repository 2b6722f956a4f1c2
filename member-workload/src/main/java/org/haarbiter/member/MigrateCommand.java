package org.haarbiter.member;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.Objects;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.FindingResolver;
import org.haarbiter.member.migration.FindingResolver.Action;
import org.haarbiter.member.migration.MigrationContext;
import org.haarbiter.member.migration.MigrationController;
import org.haarbiter.member.migration.MigrationStatus;
import org.haarbiter.member.migration.core.MigrationException;
import org.haarbiter.member.migration.core.MigrationFinding;
import org.haarbiter.member.migration.core.ScanProgress;
import org.haarbiter.member.migration.core.StaleEpochException;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** The command line of a migration. */
@Command(
        name = "migrate",
        description = "Moves the members from a legacy database to the shards (see docs/member-service/migration.md).")
final class MigrateCommand {
    /** A copy outlasts a failover, or a restart of the legacy database. */
    private static final int GRACE_MILLIS = 60_000;

    /** On an overloaded host, a new process needs more than 5 s for its first connection. */
    private static final int STATUS_GRACE_MILLIS = 20_000;

    private static final int DEFAULT_LIMIT = 50;
    private static final int MAX_LIMIT = 100_000;
    private static final int MAX_REASON_LENGTH = 500;
    private static final long PROGRESS_LINE_NANOS = 5_000_000_000L;

    /** The option of every command that changes something. */
    static final class Reason {
        @Option(names = "--reason", required = true, paramLabel = "TEXT", description = "Recorded with your user name.")
        private String text = "";

        String withUser() {
            if (text.isBlank() || text.length() > MAX_REASON_LENGTH) {
                throw new MigrationException(
                        "--reason must have 1 to " + MAX_REASON_LENGTH + " characters, got '" + text + "'.");
            }
            return text + " (" + System.getProperty("user.name") + ")";
        }
    }

    /** The decision on a finding; exactly one option is set. */
    static final class DecisionOptions {
        @Option(names = "--drop", description = "Unbind the account from this member.")
        private boolean drop;

        @Option(names = "--rename", paramLabel = "PLATFORM:ACCOUNT", description = "Replace the account with this one.")
        private @Nullable String rename;

        @Option(names = "--trim", description = "Remove the whitespace around an invalid name.")
        private boolean trim;

        @Option(
                names = "--keep",
                description = "Keep the legacy data: accept a similar name, or copy a differing member again.")
        private boolean keep;

        FindingResolver.Resolution resolution(String reason) {
            Action action = drop ? Action.DROP : trim ? Action.TRIM : keep ? Action.KEEP : Action.RENAME;
            if (action != Action.RENAME) {
                return new FindingResolver.Resolution(action, null, reason);
            }
            String[] parts = String.valueOf(rename).split(":", 2);
            String error = parts.length < 2
                    ? "'" + rename + "' (must be PLATFORM:ACCOUNT)"
                    : Account.validationError(parts[0], parts[1]);
            if (error != null) {
                throw new MigrationException("--rename " + error);
            }
            return new FindingResolver.Resolution(action, new Account(parts[0], parts[1]), reason);
        }
    }

    private interface Step {
        void run(MigrationContext context, MigrationController controller) throws ShardException, InterruptedException;
    }

    @ParentCommand
    private @Nullable MemberMain parent;

    private long nextLineNanos = System.nanoTime();

    @Command(description = "Shows the phase, the progress, the instances, and the findings that need a decision.")
    void status(
            @Option(
                            names = "--limit",
                            defaultValue = "" + DEFAULT_LIMIT,
                            description = "The findings to list (default: ${DEFAULT-VALUE}).")
                    int limit)
            throws ShardException, IOException, InterruptedException {
        checkRange("--limit", limit, 0, MAX_LIMIT);
        run(STATUS_GRACE_MILLIS, limit, (context, controller) -> {});
    }

    @Command(
            description =
                    "Takes one step: dual-write, copy, compare, shift-reads (1, 10, 50, 100 %%), cut-over, complete.")
    void next(
            @Mixin Reason reason,
            @Option(names = "--percent", description = "Shift this share of the reads instead.") @Nullable
                    Integer percent,
            @Option(
                            names = "--complete",
                            description = "Confirm the last step, which stops updating the legacy database.")
                    boolean complete)
            throws ShardException, IOException, InterruptedException {
        if (percent != null) {
            checkRange("--percent", percent, 1, 100);
        }
        run((context, controller) -> controller.next(reason.withUser(), percent, complete));
    }

    @Command(
            description =
                    "Returns to the previous phase. From complete, it leads through reverse-copy and reverse-compare to cut-over.")
    void back(@Mixin Reason reason) throws ShardException, IOException, InterruptedException {
        run((context, controller) -> controller.back(reason.withUser()));
    }

    @Command(description = "Stops the copy or comparison, and blocks 'next'. Writes are still mirrored.")
    void pause(@Mixin Reason reason) throws ShardException, IOException, InterruptedException {
        run((context, controller) -> controller.pause(reason.withUser()));
    }

    @Command(description = "Continues after a pause, or after a command was killed.")
    void resume(@Mixin Reason reason) throws ShardException, IOException, InterruptedException {
        run((context, controller) -> controller.resume(reason.withUser()));
    }

    @Command(description = "Finds untidy legacy data before the migration begins. Only reads the legacy database.")
    void scan() throws ShardException, IOException, InterruptedException {
        run((context, controller) -> controller.scan());
    }

    @Command(description = "Decides on a finding, and changes the legacy database accordingly.")
    void resolve(
            @Parameters(arity = "0..1", paramLabel = "FINDING", description = "Its number in 'status'.") @Nullable
                    Long finding,
            @Option(
                            names = "--all",
                            paramLabel = "KIND",
                            description = "Every finding of a kind: ${COMPLETION-CANDIDATES}.")
                    MigrationFinding.@Nullable Kind kind,
            @ArgGroup(multiplicity = "1") DecisionOptions decision,
            @Mixin Reason reason)
            throws ShardException, IOException, InterruptedException {
        FindingResolver.Resolution resolution = decision.resolution(reason.withUser());
        if (finding != null && kind == null) {
            run((context, controller) -> new FindingResolver(context).resolve(finding, resolution));
        } else if (kind != null && finding == null) {
            run((context, controller) -> new FindingResolver(context).resolveAll(kind, resolution));
        } else {
            throw new MigrationException("Give either a finding's number or --all KIND.");
        }
    }

    private static void checkRange(String option, int value, int min, int max) {
        if (value < min || value > max) {
            throw new MigrationException(option + " must be " + min + " to " + max + ", got " + value + ".");
        }
    }

    private void run(Step step) throws ShardException, IOException, InterruptedException {
        run(GRACE_MILLIS, DEFAULT_LIMIT, step);
    }

    /** Runs the step, and prints the resulting status. */
    private void run(int graceMillis, int limit, Step step) throws ShardException, IOException, InterruptedException {
        MemberMain main = Objects.requireNonNull(parent);
        MemberSettings settings = main.settings();
        if (settings.migration() == null || settings.groups().isEmpty()) {
            throw new MigrationException(
                    "The settings must have 'groups' and 'migration'; see the sample member-migration.yaml.");
        }
        try (ShardStore shards = new ShardStore(settings, graceMillis);
                MigrationContext context = new MigrationContext(settings.migration(), shards, graceMillis)) {
            MigrationController controller = new MigrationController(context, this::showProgress);
            step.run(context, controller);
            MigrationStatus status = controller.status(limit);
            // JavaScript and jq would round member IDs.
            ObjectMapper json = new ObjectMapper().enable(SerializationFeature.WRITE_ENUMS_USING_TO_STRING);
            JsonNode tree = json.valueToTree(status);
            tree.findParents("member")
                    .forEach(node ->
                            ((ObjectNode) node).put("member", node.get("member").asText()));
            main.print(tree, status.text());
        } catch (StaleEpochException e) {
            throw new MigrationException("Stopped, because " + e.getMessage() + ". Check 'member migrate status'.");
        }
    }

    /** Redraws one line on a terminal; elsewhere prints a line every few seconds. */
    @SuppressWarnings("SystemConsoleNull")
    private void showProgress(ScanProgress progress) {
        if (System.console() != null) {
            System.err.print("\033[K" + progress.bar() + (progress.done() ? "\n" : "\r"));
        } else if (progress.done() || System.nanoTime() - nextLineNanos >= 0) {
            System.err.println(progress.bar());
            nextLineNanos = System.nanoTime() + PROGRESS_LINE_NANOS;
        }
    }
}
