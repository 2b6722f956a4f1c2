package org.haarbiter.master.daemon;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.MasterChange;
import org.haarbiter.master.loop.MasterLoop;
import org.haarbiter.master.raft.ReplicatedLog;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Changes Raft membership and leadership, and records the actor in the audit log. Thread-safe; leader only. */
final class RaftMembershipService {
    private static final Logger LOG = LoggerFactory.getLogger(RaftMembershipService.class);

    private final Supplier<MasterSettings> settings;
    private final MasterLoop loop;
    private final ReplicatedLog log;

    RaftMembershipService(Supplier<MasterSettings> settings, MasterLoop loop, ReplicatedLog log) {
        this.settings = settings;
        this.loop = loop;
        this.log = log;
    }

    /** Adds a running master as a voter. Never fails: a rejection is returned as a result. */
    CompletableFuture<CommandResult> add(String actor, String reason, HostPort master) {
        return recordAfter(actor, reason, master, MasterChange.ADDED, log.addMember(master));
    }

    /** Removes a voter, possibly this master. Never fails: a rejection is returned as a result. */
    CompletableFuture<CommandResult> remove(String actor, String reason, HostPort master) {
        return master.equals(settings.get().self().raft())
                ? recordBefore(
                        actor,
                        reason,
                        master,
                        MasterChange.LEAVING,
                        MasterChange.REMOVAL_FAILED,
                        () -> log.removeMember(master),
                        MasterChange.REMOVED.description())
                : recordAfter(actor, reason, master, MasterChange.REMOVED, log.removeMember(master));
    }

    /** Transfers leadership to another master. Never fails: a rejection is returned as a result. */
    CompletableFuture<CommandResult> transferLeadership(String actor, String reason, HostPort master) {
        return recordBefore(
                actor,
                reason,
                master,
                MasterChange.LEADER_TRANSFER,
                MasterChange.LEADER_TRANSFER_FAILED,
                () -> log.transferLeadership(master),
                "is the leader");
    }

    private CompletableFuture<CommandResult> recordAfter(
            String actor, String reason, HostPort master, MasterChange change, CompletableFuture<Void> operation) {
        CompletableFuture<CommandResult> result = new CompletableFuture<>();
        operation.whenComplete((ignored, failure) -> {
            if (failure == null) {
                record(actor, reason, master, change, "")
                        .whenComplete(
                                (index, auditError) -> result.complete(accepted(master, change, index, auditError)));
            } else {
                result.complete(rejected(master, failure));
            }
        });
        return result;
    }

    /**
     * Records a change before making it, because this master is no longer the leader afterwards. Also records a failure
     * of the change.
     */
    private CompletableFuture<CommandResult> recordBefore(
            String actor,
            String reason,
            HostPort master,
            MasterChange intent,
            MasterChange failedChange,
            Supplier<CompletableFuture<Void>> operation,
            String successText) {
        CompletableFuture<CommandResult> result = new CompletableFuture<>();
        record(actor, reason, master, intent, "").whenComplete((index, auditError) -> {
            if (auditError != null) {
                result.complete(rejected(master, auditError));
                return;
            }
            operation.get().whenComplete((_, failure) -> {
                if (failure == null) {
                    result.complete(new CommandResult(true, "master " + master + " " + successText, 0, index));
                    return;
                }
                record(actor, reason, master, failedChange, ErrorText.of(failure))
                        .whenComplete((ignored, secondAuditError) -> {
                            if (secondAuditError != null) {
                                LOG.warn(
                                        "cannot record in the audit log that master {} {}: {}",
                                        master,
                                        failedChange.description(),
                                        ErrorText.of(secondAuditError));
                            }
                            result.complete(rejected(master, failure));
                        });
            });
        });
        return result;
    }

    private CompletableFuture<Long> record(
            String actor, String reason, HostPort master, MasterChange change, String problem) {
        String name = settings.get().nameOf(master);
        String displayName = name.equals(master.toString()) ? name : name + " (" + master + ")";
        return loop.commit(timestampMillis ->
                new FleetEntries.MasterChanged(displayName, change, problem, actor, reason, timestampMillis));
    }

    private static CommandResult accepted(
            HostPort master, MasterChange change, @Nullable Long index, @Nullable Throwable auditError) {
        String message = "master " + master + " " + change.description();
        if (auditError != null) {
            return new CommandResult(
                    true, message + ", but recording this in the audit log failed: " + ErrorText.of(auditError), 0, 0);
        }
        return new CommandResult(true, message, 0, index == null ? 0 : index);
    }

    private static CommandResult rejected(HostPort master, Throwable failure) {
        return new CommandResult(false, "master " + master + ": " + ErrorText.of(failure), 0, 0);
    }
}
