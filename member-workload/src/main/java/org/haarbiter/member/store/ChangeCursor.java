package org.haarbiter.member.store;

/**
 * A position in a shard's members, ordered by the time of their last change and then by ID.
 *
 * @param serverId the {@code server_id} of the primary whose clock the time refers to
 * @param millis the time of a change, in ms since the epoch
 */
public record ChangeCursor(long serverId, long millis, long member) {
    /** Parses the result of {@link #toString}. Any other text is the position before all members. */
    public static ChangeCursor parse(String text) {
        if (!text.matches("\\d{1,10}/\\d{1,15}/\\d{1,19}")) {
            return new ChangeCursor(0, 0, 0);
        }
        String[] fields = text.split("/", -1);
        return new ChangeCursor(Long.parseLong(fields[0]), Long.parseLong(fields[1]), Long.parseLong(fields[2]));
    }

    @Override
    public String toString() {
        return serverId + "/" + millis + "/" + member;
    }
}
