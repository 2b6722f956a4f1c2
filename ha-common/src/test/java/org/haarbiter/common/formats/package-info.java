/** Checks of the current code against the formats of releases. */
@NullMarked
package org.haarbiter.common.formats;

import org.jspecify.annotations.NullMarked;
