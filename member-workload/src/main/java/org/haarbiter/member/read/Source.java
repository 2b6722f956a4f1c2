package org.haarbiter.member.read;

import org.haarbiter.common.model.text.EnumLabels;

/** Where a member was read. */
public enum Source {
    CACHE,
    REPLICA,
    /** The primary of the member's shard. */
    SHARD,
    SEARCH,
    /** The legacy database, during a migration. */
    LEGACY;

    private final String label = EnumLabels.kebab(this);

    /** The name in the {@code Source} header and in metrics. */
    public String label() {
        return label;
    }
}
