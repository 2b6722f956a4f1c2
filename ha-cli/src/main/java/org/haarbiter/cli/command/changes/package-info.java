/** The commands for the change history and freezes. */
@NullMarked
package org.haarbiter.cli.command.changes;

import org.jspecify.annotations.NullMarked;
