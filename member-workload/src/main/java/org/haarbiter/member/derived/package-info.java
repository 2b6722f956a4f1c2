/** Stores derived from the shards: a cache in each site, and search clusters. */
@NullMarked
package org.haarbiter.member.derived;

import org.jspecify.annotations.NullMarked;
