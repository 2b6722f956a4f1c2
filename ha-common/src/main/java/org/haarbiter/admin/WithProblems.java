package org.haarbiter.admin;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.List;

/** An answer that tells of problems: as sentences for people, and in parts for programs. */
public interface WithProblems {
    /** Sentences, the worst first, each with what to do. */
    List<String> problems();

    /** The {@link #problems} in parts, in the same order. */
    @JsonProperty(access = JsonProperty.Access.READ_ONLY)
    default List<Finding> findings() {
        return Finding.of(problems());
    }
}
