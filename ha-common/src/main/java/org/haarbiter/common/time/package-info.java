/** An injectable clock for code that measures time. */
@NullMarked
package org.haarbiter.common.time;

import org.jspecify.annotations.NullMarked;
