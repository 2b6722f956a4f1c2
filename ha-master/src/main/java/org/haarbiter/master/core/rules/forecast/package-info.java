/** What the rules would do after the loss of a site. */
@NullMarked
package org.haarbiter.master.core.rules.forecast;

import org.jspecify.annotations.NullMarked;
