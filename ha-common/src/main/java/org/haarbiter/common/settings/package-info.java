/** Typed access to settings files, which collects all errors and reports them at once with line numbers. */
@NullMarked
package org.haarbiter.common.settings;

import org.jspecify.annotations.NullMarked;
