package org.haarbiter.master.core.commands;

import java.util.List;
import java.util.Objects;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.master.core.enrollment.Enrollments;
import org.haarbiter.master.core.enrollment.GroupPassword;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.EnrollmentEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.PasswordEntries;
import org.jspecify.annotations.Nullable;

/** Validates the commands on join tokens and certificates. */
final class EnrollmentCommands {
    private static final long MAX_TOKEN_MILLIS = 86_400_000;

    private EnrollmentCommands() {}

    static void checkToken(AdminCommand.CreateToken command) {
        String group = command.group();
        require(command.master() == (group == null), "group", group, "given if and only if master is false");
        // A prefix is valid if some group could begin with it.
        String groupError = group == null ? null : NameSyntax.groupNameError(group.replaceFirst("\\*$", "0"));
        if (groupError != null) {
            throw new InvalidCommandException("group", groupError);
        }
        require(command.id().matches("[0-9a-f]{8}"), "id", command.id(), "8 hexadecimal digits");
        require(command.hash().matches("[0-9a-f]{64}"), "hash", "malformed", "64 hexadecimal digits");
        long millis = command.durationMillis();
        require(millis >= 1_000 && millis <= MAX_TOKEN_MILLIS, "durationMillis", millis, "one second to one day");
        String member = command.member();
        require(
                member == null
                        || (group != null
                                && !isForFleet(command)
                                && NameSyntax.NAME.matcher(member).matches()),
                "member",
                member,
                "given with a single group, and " + NameSyntax.NAME_EXPECTED);
        long maxUses = isForFleet(command)
                ? Enrollments.MAX_FLEET_TOKEN_USES
                : member == null ? Enrollments.MAX_HOLDERS_PER_GROUP : 1;
        require(
                uses(command) >= 1 && uses(command) <= maxUses,
                "uses",
                command.uses(),
                member == null ? "1 to " + maxUses : "1 with a member");
        List<String> hosts = hosts(command);
        // An admin accepts an agent by its host, so that must be where its request came from.
        require(hosts.isEmpty() || !isForFleet(command), "hosts", hosts, "omitted for a fleet token");
        require(
                hosts.size() <= Enrollments.MAX_HOSTS && hosts.stream().allMatch(Enrollments.HOST.asMatchPredicate()),
                "hosts",
                hosts,
                "at most " + Enrollments.MAX_HOSTS + " host names or IP addresses");
    }

    static CommandOutcome createToken(ClusterState state, AdminCommand.CreateToken command, long timestampMillis) {
        if (state.enrollments().tokens().containsKey(command.id())) {
            return CommandOutcome.rejected("token " + command.id() + " already exists");
        }
        Enrollments.Token token = new Enrollments.Token(
                command.id(),
                command.hash(),
                Objects.requireNonNullElse(command.group(), ""),
                Objects.requireNonNullElse(command.member(), ""),
                hosts(command),
                (int) uses(command),
                timestampMillis + command.durationMillis(),
                command.actor());
        return CommandOutcome.accepted(
                new EnrollmentEntries.TokenCreated(token, command.reason(), timestampMillis),
                "token " + token.id() + " is created");
    }

    static CommandOutcome revokeToken(ClusterState state, AdminCommand.RevokeToken command, long timestampMillis) {
        return state.enrollments().tokens().containsKey(command.id())
                ? CommandOutcome.accepted(
                        new EnrollmentEntries.TokenRevoked(
                                command.id(), command.actor(), command.reason(), timestampMillis),
                        "token " + command.id() + " is revoked; certificates that were issued with it stay valid")
                : CommandOutcome.rejected("no token '" + command.id() + "' (see hactl token list)");
    }

    static CommandOutcome revokeCertificate(
            ClusterState state, AdminCommand.RevokeCertificate command, long timestampMillis) {
        Enrollments enrollments = state.enrollments();
        Enrollments.Holder holder =
                enrollments.holder(Objects.requireNonNullElse(command.group(), ""), command.member());
        if (holder == null || enrollments.isRevoked(holder)) {
            return CommandOutcome.rejected(
                    "'" + command.member() + "' has no valid certificate from the masters (see hactl"
                            + " certificate list); revoke other certificates in tls.revoked-serials-file");
        }
        if (holder.group().isEmpty() && enrollments.roster().masters().containsKey(holder.name())) {
            return CommandOutcome.rejected(holder.label() + " is a voter (first run 'hactl master remove "
                    + holder.name() + " --reason ...')");
        }
        List<String> dependents = enrollments.holders().values().stream()
                .filter(other -> other.keyIds().indexOf(holder.keyId()) > 0 && !enrollments.isRevoked(other))
                .map(Enrollments.Holder::label)
                .toList();
        if (!dependents.isEmpty() && !command.force()) {
            return CommandOutcome.rejected("certificates that depend on " + holder.label() + " are still in use ("
                    + dependents.size() + ", such as that of " + dependents.get(0)
                    + "); wait for their renewal, or lock them out with --force");
        }
        return CommandOutcome.accepted(
                new EnrollmentEntries.CertificateRevoked(
                        holder.keyId(), holder.label(), command.actor(), command.reason(), timestampMillis),
                "the key of " + holder.label() + " is revoked");
    }

    /**
     * Accepts an agent that has enrolled with a fleet token. Its group need not be known yet, because its heartbeats
     * are ignored.
     */
    static CommandOutcome acceptPending(ClusterState state, AdminCommand.AcceptMember command, long timestampMillis) {
        Enrollments.Holder holder =
                Objects.requireNonNull(state.enrollments().holder(command.group(), command.member()));
        String hosts = String.join(", ", holder.hosts());
        if (state.enrollments().isRevoked(holder)) {
            return CommandOutcome.rejected("the key of " + holder.label() + " is revoked");
        }
        Group group = state.group(holder.group());
        if (group != null && group.members().containsKey(holder.name())) {
            return CommandOutcome.rejected(holder.name()
                    + " is a member with a certificate from another CA; revoke the key of " + holder.label());
        }
        if (command.host() != null && !holder.hosts().equals(List.of(command.host()))) {
            return CommandOutcome.rejected(holder.label() + " has joined from " + hosts + ", not " + command.host());
        }
        return CommandOutcome.accepted(
                new EnrollmentEntries.AgentAccepted(holder, command.actor(), command.reason(), timestampMillis),
                holder.label() + " at " + hosts + " is accepted");
    }

    private static boolean isForFleet(AdminCommand.CreateToken command) {
        return command.group() != null && command.group().endsWith("*");
    }

    private static long uses(AdminCommand.CreateToken command) {
        long forAnyName = isForFleet(command) ? Enrollments.DEFAULT_FLEET_TOKEN_USES : Enrollments.DEFAULT_TOKEN_USES;
        return Objects.requireNonNullElse(command.uses(), command.member() == null ? forAnyName : 1L);
    }

    static CommandOutcome rotatePassword(
            ClusterState state, AdminCommand.RotatePassword command, long timestampMillis) {
        String group = command.group();
        if (state.group(group) == null) {
            return CommandOutcome.rejected(
                    "no adopted group '" + group + "'; agents change a replica's account only after 'hactl adopt'");
        }
        GroupPassword password = state.enrollments().passwords().get(group);
        List<String> unmanaged = PasswordEntries.requiredMembers(state, group).stream()
                .filter(member -> password == null || !password.progress().containsKey(member))
                .toList();
        if (password == null || !unmanaged.isEmpty()) {
            return CommandOutcome.rejected("the masters do not manage the replication account of "
                    + (unmanaged.isEmpty() ? group : String.join(", ", unmanaged))
                    + " (must be from 'ha-agent join'); change the password on the servers and in each agent's"
                    + " replication-credentials-file");
        }
        return CommandOutcome.accepted(
                new PasswordEntries.PasswordCreated(
                        group, password.generation(), command.actor(), command.reason(), timestampMillis),
                "the rotation of the replication password of " + group + " has started");
    }

    private static List<String> hosts(AdminCommand.CreateToken command) {
        return Objects.requireNonNullElse(command.hosts(), List.of());
    }

    static void require(boolean valid, String field, @Nullable Object value, String expected) {
        if (!valid) {
            throw new InvalidCommandException(field, value + " (must be " + expected + ")");
        }
    }
}
