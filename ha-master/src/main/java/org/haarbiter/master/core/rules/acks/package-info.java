/** Semi-sync replication: which replicas acknowledge commits, and how many acks a commit requires. */
@NullMarked
package org.haarbiter.master.core.rules.acks;

import org.jspecify.annotations.NullMarked;
