/** The engines for MySQL (8.0.27 and newer) and MariaDB (10.11 and newer). */
@NullMarked
package org.haarbiter.agent.engine.mysql;

import org.jspecify.annotations.NullMarked;
