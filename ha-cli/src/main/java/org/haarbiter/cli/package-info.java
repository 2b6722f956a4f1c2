/** The {@code hactl} client for the masters' admin API, with one class per command. */
@NullMarked
package org.haarbiter.cli;

import org.jspecify.annotations.NullMarked;
