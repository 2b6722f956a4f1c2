/**
 * The testkit: real servers as child processes, a client that writes continuously and records acknowledged writes, and
 * network namespaces that simulate hosts. The demo, the benchmarks and the system tests are built on it.
 */
@NullMarked
package org.haarbiter.testkit;

import org.jspecify.annotations.NullMarked;
