/** When an agent may kill its server. Every engine asks here, so this package depends on none of them. */
@NullMarked
package org.haarbiter.agent.core.kill;

import org.jspecify.annotations.NullMarked;
