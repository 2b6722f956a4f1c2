/** What {@code hactl inspect} learns about a server on another host, whatever its engine. */
@NullMarked
package org.haarbiter.agent.engine.inspect;

import org.jspecify.annotations.NullMarked;
