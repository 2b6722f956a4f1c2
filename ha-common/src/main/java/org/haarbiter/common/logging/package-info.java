/** How the processes write their logs. */
@NullMarked
package org.haarbiter.common.logging;

import org.jspecify.annotations.NullMarked;
