/** When a member leaves or joins the replicas and the sync set, and when it is rebuilt. */
@NullMarked
package org.haarbiter.master.core.rules.membership;

import org.jspecify.annotations.NullMarked;
