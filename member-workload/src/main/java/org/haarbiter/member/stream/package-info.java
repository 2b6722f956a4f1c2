/** Brings changes to the copies, however long a copy is away. */
@NullMarked
package org.haarbiter.member.stream;

import org.jspecify.annotations.NullMarked;
