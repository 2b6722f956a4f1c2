/**
 * Removes a crashed MySQL primary's unacknowledged transactions from its binary log, so that crash recovery rolls them
 * back.
 */
@NullMarked
package org.haarbiter.agent.engine.mysql.truncation;

import org.jspecify.annotations.NullMarked;
