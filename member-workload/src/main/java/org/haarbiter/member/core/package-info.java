/** The service's decisions, without IO, threads or clocks. */
@NullMarked
package org.haarbiter.member.core;

import org.jspecify.annotations.NullMarked;
