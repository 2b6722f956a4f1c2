/**
 * The records of the masters' admin API, written by the masters and read by {@code hactl} and scripts. In JSON each
 * component is a camelCase field of the same name, and nested records are nested objects. Fields may be added but are
 * never renamed or removed; readers ignore unknown fields. Lower-case enumerated values are part of the API;
 * human-readable messages may change.
 *
 * <p>Fields that end in {@code Millis} are durations in milliseconds, except for timestamps such as
 * {@code timestampMillis} and {@code startedAtMillis}. These are milliseconds since 1970 on the leader's wall clock,
 * and are for display only. An unknown number is null.
 */
@NullMarked
package org.haarbiter.common.api;

import org.jspecify.annotations.NullMarked;
