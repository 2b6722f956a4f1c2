package org.haarbiter.common.model;

/**
 * One pending change of a database server, for the adoption or the release of its group. Code may depend on
 * {@code method} and {@code stage}; the texts are only displayed, and contain no secret. Instances are immutable.
 *
 * @param setting the server's name for what changes, such as {@code sync_binlog}
 * @param current the value before the change; empty if it is not set
 * @param desired the value after the change; empty if it is removed
 * @param method how the change takes effect
 * @param stage the order of an online change, from 1; 0 for the other methods. Every member of the group finishes a
 *     stage before any member begins the next, which MySQL requires for {@code gtid_mode}
 * @param reason why the change is needed and what applications notice, in complete sentences; may be empty
 */
public record ServerChange(String setting, String current, String desired, Method method, int stage, String reason) {

    /**
     * The stage of the online change that makes replicas verify their sources, or ends that. Invariant: a member
     * verifies only while every server has its certificate. So the stage follows the last restart of an adoption, and
     * precedes the first of a release. Members apply it one at a time, while the group is managed, and it includes no
     * other stage.
     */
    public static final int VERIFICATION_STAGE = 100;

    /** A copy with another reason. */
    public ServerChange withReason(String text) {
        return new ServerChange(setting, current, desired, method, stage, text);
    }

    /** How a change takes effect. */
    public enum Method {
        /** By a statement or command, while the server runs. */
        ONLINE,
        /** In the configuration file only. The setting matters at the next start, so no restart is needed now. */
        CONFIG_FILE,
        /** In the configuration file, followed by a restart. */
        RESTART
    }

    /** What a list of changes leads to. */
    public enum Purpose {
        /** The settings that a managed server needs. */
        ADOPTION,
        /** The settings that the server had before its adoption. */
        RELEASE
    }
}
