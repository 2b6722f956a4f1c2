/** The engine for MariaDB. */
@NullMarked
package org.haarbiter.agent.engine.mysql.mariadb;

import org.jspecify.annotations.NullMarked;
