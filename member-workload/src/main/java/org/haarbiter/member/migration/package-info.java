/** The live migration from a legacy database; see docs/member-service/migration-design.md. */
@NullMarked
package org.haarbiter.member.migration;

import org.jspecify.annotations.NullMarked;
