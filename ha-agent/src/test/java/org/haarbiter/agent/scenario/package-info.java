/** Scenario files for the agent core: inputs and the resulting actions, reviewed as diffs. */
@NullMarked
package org.haarbiter.agent.scenario;

import org.jspecify.annotations.NullMarked;
