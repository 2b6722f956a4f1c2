/** A real DNS server, and the clients that query one. */
@NullMarked
package org.haarbiter.testkit.dns;

import org.jspecify.annotations.NullMarked;
