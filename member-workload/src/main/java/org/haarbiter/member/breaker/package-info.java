/** Circuit breakers for the service's dependencies. */
@NullMarked
package org.haarbiter.member.breaker;

import org.jspecify.annotations.NullMarked;
