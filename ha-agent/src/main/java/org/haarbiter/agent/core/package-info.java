/**
 * The agent's decision logic: its lease, its goal, and the steps that converge the server to the goal. Pure: time is
 * passed in, and no code here reads a clock, a file or a socket, or starts a thread.
 */
@NullMarked
package org.haarbiter.agent.core;

import org.jspecify.annotations.NullMarked;
