/** In-memory database servers: the reference implementation of the engine SPI, for testing the layers above it. */
@NullMarked
package org.haarbiter.agent.engine.memory;

import org.jspecify.annotations.NullMarked;
