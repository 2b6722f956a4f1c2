/** Tests of applications that use {@code ha-client}. */
@NullMarked
package org.haarbiter.system.client;

import org.jspecify.annotations.NullMarked;
