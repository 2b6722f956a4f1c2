/** The commands for DNS records, traffic classes and endpoint groups. */
@NullMarked
package org.haarbiter.cli.command.routing;

import org.jspecify.annotations.NullMarked;
