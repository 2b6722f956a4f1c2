/** Tests of the images and of {@code compose.yaml}, with Testcontainers. */
@NullMarked
package org.haarbiter.system.containers;

import org.jspecify.annotations.NullMarked;
