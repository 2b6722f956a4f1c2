package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;

import java.time.Instant;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.master.core.enrollment.Enrollments;
import org.jspecify.annotations.Nullable;

/** The log entries that change the {@link Enrollments}. They belong to no group, so they never delay a decision. */
public final class EnrollmentEntries {
    /** The entries of this file. */
    sealed interface AtAnyEpoch extends LogEntry.AtAnyEpoch {}

    /** An operator has created a join token. */
    @LogEntry.Kind("token-created")
    public record TokenCreated(Enrollments.Token token, String reason, long timestampMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeMap<String, Enrollments.Token> tokens =
                    new TreeMap<>(state.enrollments().tokens());
            tokens.values().removeIf(each -> each.expiresAtMillis() <= timestampMillis);
            if (tokens.putIfAbsent(token.id(), token) != null) {
                return state;
            }
            String text = "token " + token.id() + " joins "
                    + token.describeScope() + " until "
                    + Instant.ofEpochSecond(token.expiresAtMillis() / 1_000) + ": " + reason;
            return state.withEnrollments(
                    state.enrollments().withTokens(tokens),
                    event(
                            index,
                            this,
                            0,
                            "token-created",
                            token.actor(),
                            text,
                            details("token", token.id(), "hosts", String.join(", ", token.hosts()))));
        }
    }

    /** An operator has revoked a join token. */
    @LogEntry.Kind("token-revoked")
    public record TokenRevoked(String id, String actor, String reason, long timestampMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Enrollments before = state.enrollments();
            return state.withEnrollments(
                    before.withTokens(ClusterState.persistent(before.tokens()).minus(id)),
                    event(index, this, 0, "token-revoked", actor, "token " + id + ": " + reason, details("token", id)));
        }
    }

    /**
     * A master has signed a certificate, which it hands out only if this entry takes effect. The checks are repeated
     * here because requests are handled concurrently.
     *
     * @param token the ID of the token; empty if the holder has authenticated with its previous certificate
     * @param source the IP address of the request
     */
    @LogEntry.Kind("certificate-issued")
    public record CertificateIssued(Enrollments.Holder holder, String token, String source, long timestampMillis)
            implements AtAnyEpoch {

        /**
         * The group in which a use of this token accepts a member; null for none. A token accepts once, so it cannot
         * undo a removal.
         */
        public static @Nullable Group acceptingGroup(ClusterState state, String tokenId) {
            Enrollments.Token token = state.enrollments().tokens().get(tokenId);
            if (token == null || token.member().isEmpty() || token.usesLeft() <= 0) {
                return null;
            }
            return state.group(token.group());
        }

        /**
         * Why this holder must not get a certificate with the token of this ID, or by a renewal if that is empty; null
         * if it may.
         */
        public static @Nullable String rejection(ClusterState state, Enrollments.Holder holder, String tokenId) {
            Enrollments enrollments = state.enrollments();
            String conflict = enrollments.conflict(holder);
            if (conflict != null || tokenId.isEmpty()) {
                return conflict;
            }
            Enrollments.Token token = enrollments.tokens().get(tokenId);
            if (token == null) {
                return "token " + tokenId + " is revoked";
            }
            if (!token.member().isEmpty() && !token.member().equals(holder.name())) {
                return "token " + tokenId + " is for member " + token.member() + ", not " + holder.name()
                        + "; join with --member " + token.member();
            }
            if (enrollments.hasKeyOf(holder)) {
                return null;
            }
            if (token.usesLeft() <= 0) {
                return "token " + tokenId
                        + " is used up; create another with 'hactl token create'. If fewer hosts have joined than you expected, check 'hactl certificate list'";
            }
            // A name that is free again after a revocation would otherwise give any token's holder a place in the
            // group.
            Group group = state.group(holder.group());
            return group != null
                            && group.isAccepted(holder.name())
                            && token.member().isEmpty()
                    ? holder.name() + " is a member of " + holder.group()
                            + "; its new key needs a token from 'hactl token create " + holder.group() + " --member "
                            + holder.name() + "'"
                    : null;
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Enrollments before = state.enrollments();
            if (rejection(state, holder, token) != null) {
                return state;
            }
            Enrollments.Token used = before.tokens().get(token);
            Group group = acceptingGroup(state, token);
            Enrollments after = used == null || (before.hasKeyOf(holder) && group == null)
                    ? before
                    : before.withTokens(ClusterState.persistent(before.tokens()).plus(token, used.used()));

            boolean pending = before.hasKeyOf(holder)
                    ? before.isPending(holder.group(), holder.name()) && group == null
                    : used != null && used.isForFleet();
            String text = holder.label() + " at " + String.join(", ", holder.hosts()) + " has a certificate until "
                    + Instant.ofEpochMilli(holder.expiresAtMillis())
                    + (group == null ? "" : ", and is accepted as a member");
            return (group == null ? state : state.withAccepted(group, holder.name()))
                    .withEnrollments(
                            after.withHolder(holder.withPending(pending)),
                            event(
                                    index,
                                    this,
                                    0,
                                    "certificate-issued",
                                    token.isEmpty() ? "arbiter" : "token " + token,
                                    text,
                                    details("key", holder.keyId(), "source", source)));
        }
    }

    /**
     * An admin has accepted the pending agent with this key and these hosts. In an adopted group, that also accepts it
     * as a member.
     */
    @LogEntry.Kind("agent-accepted")
    public record AgentAccepted(Enrollments.Holder holder, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Enrollments before = state.enrollments();
            Enrollments.Holder current = before.holder(holder.group(), holder.name());
            if (current == null
                    || !current.pending()
                    || !before.hasKeyOf(holder)
                    || !current.hosts().equals(holder.hosts())
                    || before.isRevoked(current)) {
                return state;
            }
            Group group = state.group(holder.group());
            String text = holder.label() + " at " + String.join(", ", holder.hosts()) + " is accepted: " + reason;
            return (group == null ? state : state.withAccepted(group, holder.name()))
                    .withEnrollments(
                            before.withHolder(current.withPending(false)),
                            event(index, this, 0, "agent-accepted", actor, text, details("key", holder.keyId())));
        }
    }

    /** An operator has revoked all certificates of a key. {@code holder} is for display. */
    @LogEntry.Kind("certificate-revoked")
    public record CertificateRevoked(String keyId, String holder, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Enrollments before = state.enrollments();
            TreeSet<String> revoked = new TreeSet<>(before.roster().revokedKeys());
            revoked.add(keyId);
            return state.withEnrollments(
                    before.withRoster(before.roster().masters(), revoked, timestampMillis),
                    event(index, this, 0, "certificate-revoked", actor, holder + ": " + reason, details("key", keyId)));
        }
    }

    /** The leader has found that the roster's write name differs from the shared settings. */
    @LogEntry.Kind("write-name-changed")
    public record WriteNameChanged(String writeName, long timestampMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            String text =
                    "database certificates get " + (writeName.isEmpty() ? "no write name" : "the name " + writeName);
            return state.withEnrollments(
                    state.enrollments().withWriteName(writeName, timestampMillis),
                    event(index, this, 0, "write-name-changed", "arbiter", text, details()));
        }
    }

    /** The leader has found that the roster differs from Raft's members, whose Raft addresses these are. */
    @LogEntry.Kind("roster-changed")
    public record RosterChanged(List<HostPort> members, long timestampMillis) implements AtAnyEpoch {
        public RosterChanged {
            members = List.copyOf(members);
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Enrollments before = state.enrollments();
            SortedMap<String, MasterAddresses> voters = before.votersAmong(members);
            if (voters.equals(before.roster().masters())) {
                return state;
            }
            String text = "agents report to " + String.join(", ", voters.keySet());
            return state.withEnrollments(
                    before.withRoster(voters, before.roster().revokedKeys(), timestampMillis),
                    event(index, this, 0, "roster-changed", "arbiter", text, details()));
        }
    }

    private EnrollmentEntries() {}
}
