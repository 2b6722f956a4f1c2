/**
 * The member service, which binds accounts to members, across any number of MySQL groups managed by the
 * arbiter.
 */
@NullMarked
package org.haarbiter.member;

import org.jspecify.annotations.NullMarked;
