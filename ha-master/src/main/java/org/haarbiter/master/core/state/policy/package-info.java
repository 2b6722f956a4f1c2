/** The policy that an operator sets for a group. */
@NullMarked
package org.haarbiter.master.core.state.policy;

import org.jspecify.annotations.NullMarked;
