/** Accounting of reads that leave the data centre. */
@NullMarked
package org.haarbiter.member.locality;

import org.jspecify.annotations.NullMarked;
