/** Keeps the DNS zone in sync with the replicated state. */
@NullMarked
package org.haarbiter.master.dns;

import org.jspecify.annotations.NullMarked;
