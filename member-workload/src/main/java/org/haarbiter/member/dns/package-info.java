/** Resolves the groups' DNS names. */
@NullMarked
package org.haarbiter.member.dns;

import org.jspecify.annotations.NullMarked;
