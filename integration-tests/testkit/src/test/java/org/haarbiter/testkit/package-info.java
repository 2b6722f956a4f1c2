/** Unit tests of the testkit. Those on real servers are in {@code org.haarbiter.system.testkit}. */
@NullMarked
package org.haarbiter.testkit;

import org.jspecify.annotations.NullMarked;
