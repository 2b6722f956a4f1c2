/** The common part of the engines for MySQL (package {@code mysqld}) and MariaDB (package {@code mariadb}). */
@NullMarked
package org.haarbiter.agent.engine.mysql;

import org.jspecify.annotations.NullMarked;
