/** The live migration from a legacy database; see docs/explanation/member-service-migration.md. */
@NullMarked
package org.haarbiter.member.migration;

import org.jspecify.annotations.NullMarked;
