/** What an agent tells the masters: a heartbeat, and the parts of its report. */
@NullMarked
package org.haarbiter.common.model.report;

import org.jspecify.annotations.NullMarked;
