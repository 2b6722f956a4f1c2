/** Tests of the testkit's own servers and networks. They are here so that only one module starts database servers. */
@NullMarked
package org.haarbiter.system.testkit;

import org.jspecify.annotations.NullMarked;
