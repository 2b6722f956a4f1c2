/** The link protocol: generated messages and their conversion to and from the model. No I/O. */
@NullMarked
package org.haarbiter.common.protocol;

import org.jspecify.annotations.NullMarked;
