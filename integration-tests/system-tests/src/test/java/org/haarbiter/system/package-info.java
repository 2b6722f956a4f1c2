/** Fixtures that the system tests share. The tests run real processes, and are in the subpackages. */
@NullMarked
package org.haarbiter.system;

import org.jspecify.annotations.NullMarked;
