/** Checks of a server's settings, accounts and tables, which report problems and promotion blockers. */
@NullMarked
package org.haarbiter.agent.engine.mysql.checks;

import org.jspecify.annotations.NullMarked;
