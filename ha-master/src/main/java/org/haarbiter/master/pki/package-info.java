/** The built-in CA and the join port. The only package that uses Bouncy Castle. */
@NullMarked
package org.haarbiter.master.pki;

import org.jspecify.annotations.NullMarked;
