/** The master's HTTP admin API, used by {@code hactl}, scripts and Prometheus. */
@NullMarked
package org.haarbiter.master.admin;

import org.jspecify.annotations.NullMarked;
