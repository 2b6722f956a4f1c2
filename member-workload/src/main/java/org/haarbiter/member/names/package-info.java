/** Resolves the arbiter's names. */
@NullMarked
package org.haarbiter.member.names;

import org.jspecify.annotations.NullMarked;
