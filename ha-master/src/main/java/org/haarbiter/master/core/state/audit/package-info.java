/** The events that entries produce, and the facts that those record about a switch. */
@NullMarked
package org.haarbiter.master.core.state.audit;

import org.jspecify.annotations.NullMarked;
