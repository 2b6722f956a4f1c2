/** The words of the design as records: what agents, masters and the CLI mean by the same names. No IO, no clocks. */
@NullMarked
package org.haarbiter.common.model;

import org.jspecify.annotations.NullMarked;
