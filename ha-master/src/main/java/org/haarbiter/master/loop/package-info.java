/** The decision loop: one thread that processes heartbeats, decides, proposes entries and responds. */
@NullMarked
package org.haarbiter.master.loop;

import org.jspecify.annotations.NullMarked;
