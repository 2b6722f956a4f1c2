/** The load generator, its ledger of responses, and the ledger checker. */
@NullMarked
package org.haarbiter.member.load;

import org.jspecify.annotations.NullMarked;
