/** Brings the DNS zone to what the log says. */
@NullMarked
package org.haarbiter.master.dns;

import org.jspecify.annotations.NullMarked;
