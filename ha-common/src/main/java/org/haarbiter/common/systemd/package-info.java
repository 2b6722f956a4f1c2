/** Notifies a service manager using the systemd protocol. */
@NullMarked
package org.haarbiter.common.systemd;

import org.jspecify.annotations.NullMarked;
