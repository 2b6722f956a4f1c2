/** The replicated state that the masters have agreed on, and the entries that change it. */
@NullMarked
package org.haarbiter.master.core.state;

import org.jspecify.annotations.NullMarked;
