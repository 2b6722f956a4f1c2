/** Documentation pages that are generated from the code. */
@NullMarked
package org.haarbiter.common.docs;

import org.jspecify.annotations.NullMarked;
