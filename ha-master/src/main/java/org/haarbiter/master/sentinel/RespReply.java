package org.haarbiter.master.sentinel;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A reply to a client, independent of the protocol version. Immutable. */
sealed interface RespReply {
    RespReply OK = new SimpleString("OK");
    RespReply NULL_ARRAY = new NullArray();

    /** A string without line breaks, such as OK. */
    record SimpleString(String text) implements RespReply {}

    /** A failure; the first word is its code. */
    record Failure(String text) implements RespReply {}

    /** An integer. */
    record Int(long value) implements RespReply {}

    /** A length-prefixed string. */
    record BulkString(String value) implements RespReply {}

    /** A missing list: a null array, or a null in version 3. */
    record NullArray() implements RespReply {}

    /** A list. */
    record Array(List<RespReply> items) implements RespReply {
        public Array {
            items = List.copyOf(items);
        }
    }

    /** An ordered map; in version 2 a list of alternating names and values. */
    record Fields(LinkedHashMap<String, RespReply> values) implements RespReply {}

    /** A message to a subscriber; in version 2 an ordinary list. */
    record Push(List<RespReply> items) implements RespReply {
        public Push {
            items = List.copyOf(items);
        }
    }

    /** An error with the generic ERR code. */
    static Failure error(String message) {
        return new Failure("ERR " + message);
    }

    static Array bulkStrings(String... values) {
        return new Array(Arrays.stream(values).<RespReply>map(BulkString::new).toList());
    }

    static Fields fields(Map<String, String> values) {
        LinkedHashMap<String, RespReply> replies = new LinkedHashMap<>();
        values.forEach((name, value) -> replies.put(name, new BulkString(value)));
        return new Fields(replies);
    }
}
