/** The types that all packages of {@code hactl} share: the process environment, errors and exit codes. */
@NullMarked
package org.haarbiter.cli;

import org.jspecify.annotations.NullMarked;
