/** Delivers changes to the derived stores, even after a long outage of a store. */
@NullMarked
package org.haarbiter.member.stream;

import org.jspecify.annotations.NullMarked;
