/** Third-party software that works with the arbiter: HAProxy, Prometheus, DNS resolvers and Sentinel clients. */
@NullMarked
package org.haarbiter.system.integrations;

import org.jspecify.annotations.NullMarked;
