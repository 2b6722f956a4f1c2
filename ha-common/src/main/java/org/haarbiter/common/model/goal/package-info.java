/** What the leader tells an agent: the response to a heartbeat, and the parts of its goal. */
@NullMarked
package org.haarbiter.common.model.goal;

import org.jspecify.annotations.NullMarked;
