/** The observed state: agent reports, and the conclusions drawn from timeouts and elapsed time. */
@NullMarked
package org.haarbiter.master.core.observed;

import org.jspecify.annotations.NullMarked;
