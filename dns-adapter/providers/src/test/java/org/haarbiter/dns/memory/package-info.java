/** An in-memory DNS provider with the same semantics as the real ones. */
@NullMarked
package org.haarbiter.dns.memory;

import org.jspecify.annotations.NullMarked;
