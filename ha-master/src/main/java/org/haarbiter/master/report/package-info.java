/** Scheduled reports, their delivery by mail and webhook, and the capacity forecast. */
@NullMarked
package org.haarbiter.master.report;

import org.jspecify.annotations.NullMarked;
