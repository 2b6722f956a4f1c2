@NullMarked
package org.haarbiter.common.systemd;

import org.jspecify.annotations.NullMarked;
