/** Resolves the arbiter's names. */
@NullMarked
package org.haarbiter.member.dns;

import org.jspecify.annotations.NullMarked;
