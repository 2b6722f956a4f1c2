/** The rules and goals of Redis Cluster shards, whose servers elect their own primary. */
@NullMarked
package org.haarbiter.master.core.rules.shards;

import org.jspecify.annotations.NullMarked;
