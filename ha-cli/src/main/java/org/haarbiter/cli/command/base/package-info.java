/** The base classes, options and parsers that all commands share. */
@NullMarked
package org.haarbiter.cli.command.base;

import org.jspecify.annotations.NullMarked;
