package org.haarbiter.master.core.commands;

/** Thrown for a command with a malformed argument. The message names the field, its value and what it must be. */
public final class InvalidCommandException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    InvalidCommandException(String field, String problem) {
        super(field + ": " + problem);
    }
}
