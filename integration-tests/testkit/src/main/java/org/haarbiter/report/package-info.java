/** The summary that {@code scripts/test.sh} prints. */
@NullMarked
package org.haarbiter.report;

import org.jspecify.annotations.NullMarked;
