package org.haarbiter.member.core;

/**
 * A schema in a database group.
 *
 * @param group the group name in the settings
 * @param schema the schema name on the server
 */
public record Shard(String group, String schema) {
    @Override
    public String toString() {
        return group + "/" + schema;
    }
}
