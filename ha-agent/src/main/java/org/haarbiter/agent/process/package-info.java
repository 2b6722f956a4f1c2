/** The server's process as the kernel shows it: its identity, whether it is ending, its connections, and killing it. Linux only. */
@NullMarked
package org.haarbiter.agent.process;

import org.jspecify.annotations.NullMarked;
