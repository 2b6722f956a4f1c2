/** The presentation of reports and outages, shared by hactl and the scheduled reports. */
@NullMarked
package org.haarbiter.common.report;

import org.jspecify.annotations.NullMarked;
