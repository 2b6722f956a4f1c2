/** Rate limits that isolate callers from each other. */
@NullMarked
package org.haarbiter.member.ratelimit;

import org.jspecify.annotations.NullMarked;
