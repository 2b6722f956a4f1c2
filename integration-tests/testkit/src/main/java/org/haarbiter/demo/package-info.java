/** The demonstrations that {@code scripts/demo.sh} runs. */
@NullMarked
package org.haarbiter.demo;

import org.jspecify.annotations.NullMarked;
