/** The domain model shared by agents, masters and the CLI. No I/O, no clocks. */
@NullMarked
package org.haarbiter.common.model;

import org.jspecify.annotations.NullMarked;
