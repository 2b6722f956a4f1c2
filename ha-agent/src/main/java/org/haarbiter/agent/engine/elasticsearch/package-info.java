/** Elasticsearch 8 and newer: the member is an entire cluster, with one agent per node. */
@org.jspecify.annotations.NullMarked
package org.haarbiter.agent.engine.elasticsearch;
