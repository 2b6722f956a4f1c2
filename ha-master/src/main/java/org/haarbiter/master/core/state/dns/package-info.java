/** The replicated state from which DNS records are derived. */
@NullMarked
package org.haarbiter.master.core.state.dns;

import org.jspecify.annotations.NullMarked;
