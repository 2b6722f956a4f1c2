/** Tests of the benchmarks and the chaos test, through their scripts. */
@NullMarked
package org.haarbiter.system.scripts;

import org.jspecify.annotations.NullMarked;
