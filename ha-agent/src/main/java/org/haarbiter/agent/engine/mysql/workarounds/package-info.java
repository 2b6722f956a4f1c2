/** Detects and resolves known server behaviour that blocks writes, replication or a promotion. */
@NullMarked
package org.haarbiter.agent.engine.mysql.workarounds;

import org.jspecify.annotations.NullMarked;
