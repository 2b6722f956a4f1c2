/** TLS contexts, certificate reloading, revocation and peer identity checks. */
@NullMarked
package org.haarbiter.common.tls;

import org.jspecify.annotations.NullMarked;
