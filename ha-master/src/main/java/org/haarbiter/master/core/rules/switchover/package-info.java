/** Planned switches: switchovers, drills and the evacuation of a site. */
@NullMarked
package org.haarbiter.master.core.rules.switchover;

import org.jspecify.annotations.NullMarked;
