/** The engine for MySQL. */
@NullMarked
package org.haarbiter.agent.engine.mysql.mysqld;

import org.jspecify.annotations.NullMarked;
