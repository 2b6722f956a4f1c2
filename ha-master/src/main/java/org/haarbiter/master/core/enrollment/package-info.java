/**
 * The replicated state of the built-in CA, and the rules for who may get a certificate. Its log entries are in
 * {@code state}, because {@code LogEntry} is sealed.
 */
@NullMarked
package org.haarbiter.master.core.enrollment;

import org.jspecify.annotations.NullMarked;
