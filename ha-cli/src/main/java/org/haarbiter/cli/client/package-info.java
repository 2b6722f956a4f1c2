/** The client of the masters' admin API, and its configuration. */
@NullMarked
package org.haarbiter.cli.client;

import org.jspecify.annotations.NullMarked;
