/**
 * The records of the masters' admin API: written by the masters, read by {@code hactl} and by scripts. In JSON each
 * component is a field of the same name, in camelCase, but for {@link Inline} parts. Fields are added, never renamed or taken away; readers ignore fields that
 * they don't know. Words in lower case are part of the interface, sentences are for people and may change.
 *
 * <p>Times that end in {@code Millis} are durations in milliseconds. {@code wallMillis} are wall-clock times in
 * milliseconds since 1970, by the leader's clock, and serve only as labels. A duration of -1 is unknown.
 */
@NullMarked
package org.haarbiter.common.api;

import org.jspecify.annotations.NullMarked;
