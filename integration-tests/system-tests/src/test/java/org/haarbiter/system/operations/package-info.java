/** Operator workflows: commands, runbooks, tutorials, access control and the web console. */
@NullMarked
package org.haarbiter.system.operations;

import org.jspecify.annotations.NullMarked;
