/** The commands that administer the arbiter cluster and its credentials. */
@NullMarked
package org.haarbiter.cli.command.masters;

import org.jspecify.annotations.NullMarked;
