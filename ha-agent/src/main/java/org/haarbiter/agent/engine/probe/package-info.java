/**
 * The probe logic shared by all engines. Each engine implements {@link ServerProbe} to send the request and read the
 * response.
 */
@NullMarked
package org.haarbiter.agent.engine.probe;

import org.jspecify.annotations.NullMarked;
