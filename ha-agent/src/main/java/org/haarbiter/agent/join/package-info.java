/**
 * What runs as root on a database host: {@code ha-agent join}, {@code ha-agent leave}, and the helper through which the
 * unprivileged agent stops, starts and configures its server. Each is a short-lived process with one thread.
 */
@NullMarked
package org.haarbiter.agent.join;

import org.jspecify.annotations.NullMarked;
