/** The DNS provider SPI, which makes DNS records converge to the state in the Raft log. */
@NullMarked
package org.haarbiter.dns;

import org.jspecify.annotations.NullMarked;
