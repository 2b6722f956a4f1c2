/** Tests of the lab; those on real servers end in IT and carry the tag "servers". */
@NullMarked
package org.haarbiter.testkit;

import org.jspecify.annotations.NullMarked;
