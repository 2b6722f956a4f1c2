/** The service's HTTP API. */
@NullMarked
package org.haarbiter.member.api;

import org.jspecify.annotations.NullMarked;
