/** Reports on this process to a service manager, in systemd's protocol. */
@NullMarked
package org.haarbiter.common.systemd;

import org.jspecify.annotations.NullMarked;
