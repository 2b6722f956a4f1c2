/** The commands that change the primary of one group, or the primaries of a site. */
@NullMarked
package org.haarbiter.cli.command.switching;

import org.jspecify.annotations.NullMarked;
