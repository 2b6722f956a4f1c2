/** The commands that suspend automatic actions, and fence or rebuild a member. */
@NullMarked
package org.haarbiter.cli.command.maintenance;

import org.jspecify.annotations.NullMarked;
