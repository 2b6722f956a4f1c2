/** Discovers a group that has no agents, and assesses its adoption. */
@NullMarked
package org.haarbiter.cli.inspect;

import org.jspecify.annotations.NullMarked;
