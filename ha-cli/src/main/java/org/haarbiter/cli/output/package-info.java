/** Formats tables, problems and YAML for the terminal. */
@NullMarked
package org.haarbiter.cli.output;

import org.jspecify.annotations.NullMarked;
