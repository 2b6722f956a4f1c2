package org.haarbiter.common.api;

/** A group's state in one word. The constants are in the order in which an operator should look at them. */
public enum GroupState {
    /** No member takes writes, and no switch is making progress. */
    DOWN("down"),
    /** A switch is under way. */
    SWITCHING("switching"),
    /** The group takes writes, but has a problem. */
    DEGRADED("degraded"),
    /** The arbiter watches the group and does nothing: it isn't clear which member is the primary. */
    NOT_ADOPTED("not-adopted"),
    /** The group takes writes, and an operator has stopped everything automatic. */
    PAUSED("paused"),
    /** All is well. */
    OK("ok");

    private final String label;

    GroupState(String label) {
        this.label = label;
    }

    /** The state's word in the API. */
    public String label() {
        return label;
    }
}
