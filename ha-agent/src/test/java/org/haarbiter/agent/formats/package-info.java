/** Checks the files that an agent keeps on its host against those of each release. */
@NullMarked
package org.haarbiter.agent.formats;

import org.jspecify.annotations.NullMarked;
