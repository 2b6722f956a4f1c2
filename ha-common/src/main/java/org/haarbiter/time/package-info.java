/** Time as an argument: code that measures time is given its clock. */
@NullMarked
package org.haarbiter.time;

import org.jspecify.annotations.NullMarked;
