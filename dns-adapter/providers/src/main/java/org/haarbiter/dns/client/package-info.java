/** The DNS client, and the zone records that providers write and read back. */
@NullMarked
package org.haarbiter.dns.client;

import org.jspecify.annotations.NullMarked;
