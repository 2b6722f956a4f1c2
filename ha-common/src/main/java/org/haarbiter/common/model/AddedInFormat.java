package org.haarbiter.common.model;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a part of the Raft log or the replicated state that the first format version lacks: a kind of entry or phase, a
 * record component, or an enum constant. The leader proposes no entry that contains it before that version is active,
 * because older masters would stop there.
 *
 * <p>A marked component must be nullable. It is omitted while it is null, and is null in older data.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.RECORD_COMPONENT, ElementType.FIELD, ElementType.METHOD, ElementType.PARAMETER})
public @interface AddedInFormat {
    /** The format version, 2 or more. */
    int value();
}
