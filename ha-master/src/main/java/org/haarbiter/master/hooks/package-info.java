/** The operators' executables that the leader runs before and after switches. */
@NullMarked
package org.haarbiter.master.hooks;

import org.jspecify.annotations.NullMarked;
