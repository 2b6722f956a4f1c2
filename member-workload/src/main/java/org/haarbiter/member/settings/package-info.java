/** The configuration file of the member service. */
@NullMarked
package org.haarbiter.member.settings;

import org.jspecify.annotations.NullMarked;
