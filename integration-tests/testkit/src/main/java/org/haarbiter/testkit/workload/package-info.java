/** Clients that read and write continuously, and the checks of what they have recorded. */
@NullMarked
package org.haarbiter.testkit.workload;

import org.jspecify.annotations.NullMarked;
