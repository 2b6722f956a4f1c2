/** Validates operator commands and turns them into log entries. */
@NullMarked
package org.haarbiter.master.core.commands;

import org.jspecify.annotations.NullMarked;
