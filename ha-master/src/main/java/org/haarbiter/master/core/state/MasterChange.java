package org.haarbiter.master.core.state;

/** A change of a master's vote, or of its role as leader. */
public enum MasterChange {
    /** The master votes from now on. */
    ADDED("master-added", "is added"),
    /** The master no longer votes. */
    REMOVED("master-removed", "is removed"),
    /** The master leads and is to be removed. This is recorded beforehand, since afterwards the master can't write to the log any more. */
    LEAVING("master-leaving", "leads and is being removed"),
    /** The master was leaving, but the removal failed. */
    REMOVAL_FAILED("master-removal-failed", "stays a master, its removal failed"),
    /**
     * The master is to lead from now on. This is recorded beforehand, since afterwards the present leader can't write to the log any
     * more.
     */
    LEADER_TRANSFER("leader-transfer", "is to take over the lead"),
    /** The master was to take over the lead, but didn't. */
    LEADER_TRANSFER_FAILED("leader-transfer-failed", "doesn't take over the lead");

    private final String kind;
    private final String description;

    MasterChange(String kind, String description) {
        this.kind = kind;
        this.description = description;
    }

    /** The change's name in the switch log. */
    public String kind() {
        return kind;
    }

    /** The text that follows the master's name. */
    public String description() {
        return description;
    }
}
