/**
 * Deployments and demos of the member service. They are outside the testkit, so that the first demo need not build the
 * service.
 */
@NullMarked
package org.haarbiter.bench.member;

import org.jspecify.annotations.NullMarked;
