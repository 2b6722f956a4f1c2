/** The arbiter's automatic actions: the table of rules, and the checks of each rule. */
@NullMarked
package org.haarbiter.master.core.rules;

import org.jspecify.annotations.NullMarked;
