/** Tests of endpoint health checks on real sockets. */
@NullMarked
package org.haarbiter.master.endpoints;

import org.jspecify.annotations.NullMarked;
