/** The service's core logic, without I/O, threads or clocks. */
@NullMarked
package org.haarbiter.member.core;

import org.jspecify.annotations.NullMarked;
