package org.haarbiter.bench.harm;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.List;

/**
 * What the clients of one run saw during one event.
 *
 * @param perSecond the transactions or writes of the load; 0 if an error ended it
 * @param stallMillis the longest time between two acknowledged writes of a client that writes every 10 ms
 * @param errors each distinct error of the load, that client and the event's own job, each switch, and each server that
 *     has exited
 */
record EventResult(
        @JsonProperty("per_second") double perSecond,
        @JsonProperty("stall_ms") double stallMillis,
        List<String> errors) {}
