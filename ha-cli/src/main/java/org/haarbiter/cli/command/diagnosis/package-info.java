/** The commands that find and explain problems, and report on the past. */
@NullMarked
package org.haarbiter.cli.command.diagnosis;

import org.jspecify.annotations.NullMarked;
