/** Serialization of log entries and snapshots. */
@NullMarked
package org.haarbiter.master.codec;

import org.jspecify.annotations.NullMarked;
