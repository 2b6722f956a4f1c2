/** Clients that remember the answers they got, and the judge of those answers. */
@NullMarked
package org.haarbiter.member.load;

import org.jspecify.annotations.NullMarked;
