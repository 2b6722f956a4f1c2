/** The export of errant transactions, and the replacement of a server's data by a clone or a backup. */
@NullMarked
package org.haarbiter.agent.engine.mysql.rebuild;

import org.jspecify.annotations.NullMarked;
