/** Real databases, proxies and message brokers as child processes. */
@NullMarked
package org.haarbiter.testkit.server;

import org.jspecify.annotations.NullMarked;
