/**
 * An authoritative DNS server over UDP and TCP. It is given complete zone contents in serial order and answers queries
 * from an encoded, immutable snapshot. It refuses zone transfers and signed queries.
 */
@NullMarked
package org.haarbiter.dns.server;

import org.jspecify.annotations.NullMarked;
