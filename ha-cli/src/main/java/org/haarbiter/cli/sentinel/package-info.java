/** Reads the groups of a Redis Sentinel and translates them, for {@code hactl import sentinel}. */
@NullMarked
package org.haarbiter.cli.sentinel;

import org.jspecify.annotations.NullMarked;
