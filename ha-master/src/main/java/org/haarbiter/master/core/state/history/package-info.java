/** What a group keeps from its earlier epochs. */
@NullMarked
package org.haarbiter.master.core.state.history;

import org.jspecify.annotations.NullMarked;
