/** Limits on connections, requests and log messages. */
@NullMarked
package org.haarbiter.common.ratelimit;

import org.jspecify.annotations.NullMarked;
