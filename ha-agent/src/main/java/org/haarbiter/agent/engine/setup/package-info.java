/** What an engine is given to read its own settings, and what it gives back. */
@NullMarked
package org.haarbiter.agent.engine.setup;

import org.jspecify.annotations.NullMarked;
