/** The entry point of {@code hactl} and its commands, one class per command. */
@NullMarked
package org.haarbiter.cli.command;

import org.jspecify.annotations.NullMarked;
