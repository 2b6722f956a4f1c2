package org.haarbiter.master.core.state;

/** A change of the masters' membership or leadership. */
public enum MasterChange {
    /** The master votes from now on. */
    ADDED("master-added", "is added"),
    /** The master no longer votes. */
    REMOVED("master-removed", "is removed"),
    /** The leader is being removed. Recorded beforehand, because it cannot write to the log afterwards. */
    LEAVING("master-leaving", "is the leader and is being removed"),
    /** The master was leaving, but the removal failed. */
    REMOVAL_FAILED("master-removal-failed", "could not be removed"),
    /**
     * Leadership is being transferred to the master. Recorded beforehand, because the current leader cannot write to
     * the log afterwards.
     */
    LEADER_TRANSFER("leader-transfer", "is taking over leadership"),
    /** The leadership transfer to the master failed. */
    LEADER_TRANSFER_FAILED("leader-transfer-failed", "did not take over leadership");

    private final String kind;
    private final String description;

    MasterChange(String kind, String description) {
        this.kind = kind;
        this.description = description;
    }

    /** The change's name in the audit log. */
    public String kind() {
        return kind;
    }

    /** The text that follows the master's name. */
    public String description() {
        return description;
    }
}
