/**
 * The records of the masters' admin API: written by the masters, read by {@code hactl} and by scripts. In JSON each
 * component is a field of the same name, in camelCase, and nested records are nested objects. Fields are added, never renamed or taken away; readers ignore fields that
 * they don't know. Words in lower case are part of the interface, sentences are for people and may change.
 *
 * <p>Fields that end in {@code Millis} are durations in milliseconds, except for points in time such as {@code timestampMillis} and
 * {@code startedAtMillis}. These are milliseconds since 1970 on the leader's wall clock, and serve only as labels. An unknown number is null.
 */
@NullMarked
package org.haarbiter.common.api;

import org.jspecify.annotations.NullMarked;
