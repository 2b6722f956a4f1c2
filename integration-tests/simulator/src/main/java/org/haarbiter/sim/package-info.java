/**
 * The deterministic simulator. It runs the production cores of masters and agents on one thread, with simulated time,
 * network, servers and faults. No code here reads a real clock, and all randomness derives from one seed.
 */
@NullMarked
package org.haarbiter.sim;

import org.jspecify.annotations.NullMarked;
