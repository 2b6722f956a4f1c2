/** Reads by ID and by account, from the first source that is fresh enough. */
@NullMarked
package org.haarbiter.member.read;

import org.jspecify.annotations.NullMarked;
