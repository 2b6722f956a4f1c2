/** When a failover may start, and how the promotion of its candidate ends. */
@NullMarked
package org.haarbiter.master.core.rules.failover;

import org.jspecify.annotations.NullMarked;
