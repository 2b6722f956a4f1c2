/** The jobs that run beside requests. */
@NullMarked
package org.haarbiter.member.jobs;

import org.jspecify.annotations.NullMarked;
