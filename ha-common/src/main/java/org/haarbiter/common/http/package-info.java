/** Code shared by the project's small HTTP servers, and its one HTTP client. */
@NullMarked
package org.haarbiter.common.http;

import org.jspecify.annotations.NullMarked;
