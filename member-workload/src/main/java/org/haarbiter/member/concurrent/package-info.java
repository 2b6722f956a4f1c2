/** Thread creation. */
@NullMarked
package org.haarbiter.member.concurrent;

import org.jspecify.annotations.NullMarked;
