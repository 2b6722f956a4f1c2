/** Finds members by their accounts. */
@NullMarked
package org.haarbiter.member.search;

import org.jspecify.annotations.NullMarked;
