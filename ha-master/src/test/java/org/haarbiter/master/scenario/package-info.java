/** Scenario files for the master core: inputs and the resulting decisions, reviewed as diffs. */
@NullMarked
package org.haarbiter.master.scenario;

import org.jspecify.annotations.NullMarked;
