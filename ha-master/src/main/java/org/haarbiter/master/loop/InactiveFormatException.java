package org.haarbiter.master.loop;

/**
 * An entry was not proposed, because it needs a format version that is not active yet. The message is for the operator.
 */
public final class InactiveFormatException extends Exception {
    private static final long serialVersionUID = 1L;

    InactiveFormatException(int required, int active) {
        super("this change needs format version " + required + ", but " + active
                + " is active (finish the upgrade with 'hactl master activate-format " + required + " --reason ...')");
    }
}
