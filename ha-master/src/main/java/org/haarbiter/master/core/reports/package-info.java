/**
 * The replicated state of the scheduled reports. Its log entries are in {@code state}, because {@code LogEntry} is
 * sealed.
 */
@NullMarked
package org.haarbiter.master.core.reports;

import org.jspecify.annotations.NullMarked;
