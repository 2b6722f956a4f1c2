/** The entry point of {@code hactl} and its help. The subpackages have the commands, one class for each. */
@NullMarked
package org.haarbiter.cli.command;

import org.jspecify.annotations.NullMarked;
