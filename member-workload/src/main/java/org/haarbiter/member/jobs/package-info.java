/** Background jobs. */
@NullMarked
package org.haarbiter.member.jobs;

import org.jspecify.annotations.NullMarked;
