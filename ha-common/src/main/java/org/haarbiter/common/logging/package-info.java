/** Logging configuration. */
@NullMarked
package org.haarbiter.common.logging;

import org.jspecify.annotations.NullMarked;
