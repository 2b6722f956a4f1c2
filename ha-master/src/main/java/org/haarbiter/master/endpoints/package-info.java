/** Runs health checks on non-database endpoints and collects each master's results on the leader. */
@NullMarked
package org.haarbiter.master.endpoints;

import org.jspecify.annotations.NullMarked;
