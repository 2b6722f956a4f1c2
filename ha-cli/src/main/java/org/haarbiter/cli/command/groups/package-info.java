/** The commands that show, adopt, configure and release groups and their members. */
@NullMarked
package org.haarbiter.cli.command.groups;

import org.jspecify.annotations.NullMarked;
