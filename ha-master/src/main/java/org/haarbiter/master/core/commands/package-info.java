/** The commands that operators may give, and the checks whether a command can be carried out now. */
@NullMarked
package org.haarbiter.master.core.commands;

import org.jspecify.annotations.NullMarked;
