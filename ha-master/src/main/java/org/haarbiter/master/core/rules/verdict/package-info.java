/** What a rule or a command returns. */
@NullMarked
package org.haarbiter.master.core.rules.verdict;

import org.jspecify.annotations.NullMarked;
