package org.haarbiter.common.api;

/** The overall state of a group. The constants are ordered by urgency. */
public enum GroupState {
    /** No member is writable, and no switch is making progress. */
    DOWN("down"),
    /** A switch is in progress. */
    SWITCHING("switching"),
    /** The group is writable but has a problem. */
    DEGRADED("degraded"),
    /** The group is to be adopted, but something prevents that for now. */
    NOT_ADOPTED("not-adopted"),
    /** The arbiter only monitors the group, and changes nothing until an operator adopts it. */
    OBSERVED("observed"),
    /** The group is writable, and an operator has paused automation. */
    PAUSED("paused"),
    /** The group is healthy. */
    OK("ok");

    private final String label;

    GroupState(String label) {
        this.label = label;
    }

    /** The name of the state in the API. */
    public String label() {
        return label;
    }
}
