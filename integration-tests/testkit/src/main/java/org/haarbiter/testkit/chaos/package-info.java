/**
 * The chaos test, {@code scripts/chaos.sh}: random, overlapping faults on real servers, judged by what the clients saw.
 */
@NullMarked
package org.haarbiter.testkit.chaos;

import org.jspecify.annotations.NullMarked;
