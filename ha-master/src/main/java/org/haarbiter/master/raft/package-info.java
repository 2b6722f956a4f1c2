/** The replicated log: sofa-jraft behind a small interface. */
@NullMarked
package org.haarbiter.master.raft;

import org.jspecify.annotations.NullMarked;
