/** The client of the masters' join port: join tokens, enrollment and certificate renewal. */
@NullMarked
package org.haarbiter.common.join;

import org.jspecify.annotations.NullMarked;
