/** The member service on managed groups. */
@NullMarked
package org.haarbiter.system.member;

import org.jspecify.annotations.NullMarked;
