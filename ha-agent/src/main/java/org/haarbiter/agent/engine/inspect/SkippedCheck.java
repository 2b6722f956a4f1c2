package org.haarbiter.agent.engine.inspect;

import org.haarbiter.common.model.text.TextSanitizer;

/**
 * A check that did not run, so that its hazards may exist without being reported.
 *
 * @param check what the check examines
 * @param reason why it did not run
 * @param needsAgent true if no read-only account on another host can run it; false if a privilege was missing or a
 *     query failed
 */
public record SkippedCheck(String check, String reason, boolean needsAgent) {

    /** A check that no account could run from another host. */
    public static SkippedCheck onHost(String check) {
        return new SkippedCheck(check, "needs an agent on the host", true);
    }

    /** A check that lacked a privilege, or whose query failed. */
    public static SkippedCheck failed(String check, String reason) {
        return new SkippedCheck(check, TextSanitizer.sanitize(reason), false);
    }
}
