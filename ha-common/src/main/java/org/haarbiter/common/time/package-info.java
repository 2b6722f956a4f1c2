/** Time as an argument: code that measures time is given its clock. */
@NullMarked
package org.haarbiter.common.time;

import org.jspecify.annotations.NullMarked;
