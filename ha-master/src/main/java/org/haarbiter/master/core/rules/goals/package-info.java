/** The goal of each member, including its tasks during an addition, an adoption or a release. */
@NullMarked
package org.haarbiter.master.core.rules.goals;

import org.jspecify.annotations.NullMarked;
