/** Plans and applies the changes of a MySQL or MariaDB server for its adoption, and reverses them for its release. */
@NullMarked
package org.haarbiter.agent.engine.mysql.prepare;

import org.jspecify.annotations.NullMarked;
