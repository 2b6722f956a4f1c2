/** Replication positions of each engine, and how they compare. */
@NullMarked
package org.haarbiter.common.model.position;

import org.jspecify.annotations.NullMarked;
