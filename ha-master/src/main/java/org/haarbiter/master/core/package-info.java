/**
 * The masters' decision logic: the replicated state, the entries that change it, the rules that propose them, and the
 * resulting goals. Pure: time is passed in, and nothing here reads a clock, a file or a socket, or starts a thread. All
 * collections have a deterministic order.
 */
@NullMarked
package org.haarbiter.master.core;

import org.jspecify.annotations.NullMarked;
