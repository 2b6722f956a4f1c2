/** Test clusters of real masters, agents and servers, and the fault scenarios that run on them. */
@NullMarked
package org.haarbiter.testkit.cluster;

import org.jspecify.annotations.NullMarked;
