/** Runs BIND, Knot and PowerDNS as child processes of a test. */
@NullMarked
package org.haarbiter.dns.testkit;

import org.jspecify.annotations.NullMarked;
