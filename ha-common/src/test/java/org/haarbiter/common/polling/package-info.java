/** Waiting for conditions in unit tests. */
@NullMarked
package org.haarbiter.common.polling;

import org.jspecify.annotations.NullMarked;
