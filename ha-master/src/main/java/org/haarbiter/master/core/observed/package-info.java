/** The reports that a leader has heard from its groups, and the conclusions from silence and time. */
@NullMarked
package org.haarbiter.master.core.observed;

import org.jspecify.annotations.NullMarked;
