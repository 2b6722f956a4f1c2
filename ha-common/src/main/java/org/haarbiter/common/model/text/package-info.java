/** Text for logs and displays: sanitizes untrusted text, and spells enum constants. */
@NullMarked
package org.haarbiter.common.model.text;

import org.jspecify.annotations.NullMarked;
