/** Makes untrusted text safe to log and display. */
@NullMarked
package org.haarbiter.common.model.text;

import org.jspecify.annotations.NullMarked;
