/** The routine that probes a server, for all engines. An engine gives the {@link ServerProbe} and reads the answer. */
@NullMarked
package org.haarbiter.agent.engine.probe;

import org.jspecify.annotations.NullMarked;
