package org.haarbiter.agent.engine.redis;

import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * The settings for taking a group over from Redis Sentinel, and for handing it back. Immutable.
 *
 * @param login the agent's account on Sentinels that require one; null for the Sentinels' own account on the servers
 * @param monitor the Sentinels' account on the servers; null if its password is {@code requirepass} or
 *     {@code masterauth}
 * @param restore false if a release does not hand the group back
 */
public record SentinelAccess(
        @Nullable Credentials login, @Nullable Credentials monitor, boolean restore) {
    /** The values without any settings. */
    public static final SentinelAccess DEFAULT = new SentinelAccess(null, null, true);

    static SentinelAccess read(SettingsSection section) {
        return new SentinelAccess(
                credentials(section, "sentinel-credentials-file"),
                credentials(section, "sentinel-monitor-credentials-file"),
                section.flag("restore-sentinels", DEFAULT.restore()));
    }

    private static @Nullable Credentials credentials(SettingsSection section, String key) {
        return section.has(key) ? Credentials.read(section, key, section.path(key)) : null;
    }
}
