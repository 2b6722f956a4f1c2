/** The selection of a new primary, and the proof of what it may lack. Begin with {@code CandidateSelector}. */
@NullMarked
package org.haarbiter.master.core.rules.selection;

import org.jspecify.annotations.NullMarked;
