/** The engine contract, on real servers. */
@NullMarked
package org.haarbiter.system.engine;

import org.jspecify.annotations.NullMarked;
