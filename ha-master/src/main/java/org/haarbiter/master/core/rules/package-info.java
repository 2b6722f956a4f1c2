/** The arbiter's automatic actions: the table of rules, and the rules that belong to no single subpackage. */
@NullMarked
package org.haarbiter.master.core.rules;

import org.jspecify.annotations.NullMarked;
