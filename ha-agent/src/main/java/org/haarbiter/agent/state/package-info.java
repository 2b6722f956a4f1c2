/** The files in which an agent keeps what its next process must know. */
@NullMarked
package org.haarbiter.agent.state;

import org.jspecify.annotations.NullMarked;
