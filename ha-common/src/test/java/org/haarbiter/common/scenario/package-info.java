/** The scenario file format shared by the tests of the agent core and the master core. */
@NullMarked
package org.haarbiter.common.scenario;

import org.jspecify.annotations.NullMarked;
