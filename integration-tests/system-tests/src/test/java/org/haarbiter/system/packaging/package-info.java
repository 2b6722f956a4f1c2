/** The Debian packages, the systemd units and the CDS archives. */
@NullMarked
package org.haarbiter.system.packaging;

import org.jspecify.annotations.NullMarked;
