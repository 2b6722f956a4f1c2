/**
 * Monitors the server's process through the kernel: identifies it, detects its exit, resets its connections and kills
 * it. Linux only.
 */
@NullMarked
package org.haarbiter.agent.process;

import org.jspecify.annotations.NullMarked;
