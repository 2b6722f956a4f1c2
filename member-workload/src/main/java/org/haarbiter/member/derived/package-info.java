/** Members besides the shards: a cache in each centre, and search clusters. */
@NullMarked
package org.haarbiter.member.derived;

import org.jspecify.annotations.NullMarked;
