/** The migration's state machine and protocol, without I/O, threads or clocks. */
@NullMarked
package org.haarbiter.member.migration.core;

import org.jspecify.annotations.NullMarked;
