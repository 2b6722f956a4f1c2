/**
 * A DNS provider that writes a hosts file, or a zone file fragment that a DNS server includes. For deployments without
 * a DNS server that accepts updates.
 */
@NullMarked
package org.haarbiter.dns.zonefile;

import org.jspecify.annotations.NullMarked;
