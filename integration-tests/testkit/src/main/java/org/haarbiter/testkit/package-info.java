/**
 * The testkit, on which the demo, the benchmarks and the system tests are built. This package has the child processes,
 * disks and network namespaces that simulate hosts.
 */
@NullMarked
package org.haarbiter.testkit;

import org.jspecify.annotations.NullMarked;
