/** The observation, adoption and release of a group, and its recovery when the log is outdated. */
@NullMarked
package org.haarbiter.master.core.rules.adoption;

import org.jspecify.annotations.NullMarked;
