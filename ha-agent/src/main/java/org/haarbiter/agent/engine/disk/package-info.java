/** Disk handling that the engines share. */
@NullMarked
package org.haarbiter.agent.engine.disk;

import org.jspecify.annotations.NullMarked;
