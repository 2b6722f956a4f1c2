/** Access to the MySQL shards. */
@NullMarked
package org.haarbiter.member.store;

import org.jspecify.annotations.NullMarked;
