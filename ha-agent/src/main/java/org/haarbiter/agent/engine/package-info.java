/** The engine SPI: the operations that the agent needs from a database server, in engine-neutral terms. */
@NullMarked
package org.haarbiter.agent.engine;

import org.jspecify.annotations.NullMarked;
