package org.haarbiter.common.model.goal;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.HexFormat;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.Hmac;
import org.haarbiter.common.model.report.MemberReport;
import org.jspecify.annotations.Nullable;

/**
 * Signs the stamps in goals and verifies those in heartbeats, so that an agent cannot invent a decision. A signature is
 * an HMAC-SHA-256 (RFC 2104) that also covers the names of the group and the member. Its key is the masters' secret,
 * which is not in the log, so restored and empty masters still have it. Immutable and thread-safe.
 */
public final class StampAuthenticator {

    /** For masters without TLS. Any client can pose as any member or as an admin there, so every stamp is believed. */
    public static final StampAuthenticator DISABLED = new StampAuthenticator(false, null);

    /** For masters with TLS that have no secret. They can verify no stamp. */
    public static final StampAuthenticator WITHOUT_SECRET = new StampAuthenticator(true, null);

    private static final int SIGNATURE_BYTES = 16;

    private final boolean enabled;
    private final @Nullable String key;
    private final String secretId;

    private StampAuthenticator(boolean enabled, @Nullable String key) {
        this.enabled = enabled;
        this.key = key;
        this.secretId = key == null ? "" : hmac(key, "secret id");
    }

    /** An authenticator with this secret, which must not be empty. */
    public static StampAuthenticator of(String secret) {
        return new StampAuthenticator(true, secret);
    }

    /**
     * True if the masters authenticate agents, and so can also tell a member from a name that no admin has accepted.
     */
    public boolean isEnabled() {
        return enabled;
    }

    /** Identifies the secret without revealing it; empty if there is none. */
    public String secretId() {
        return secretId;
    }

    /**
     * The goal with a signed stamp for the member that sent this report. The goal of a release gets the stamp of the
     * release.
     */
    public Goal sign(Goal goal, MemberReport member) {
        // Of the reported stamp, a release takes only the group ID. The log may have forgotten that.
        EpochStamp stamp = goal.released()
                ? new EpochStamp(member.agentStatus().stamp().groupId(), 0, 0, 0, "", goal.epoch(), "")
                : goal.stamp();
        return key == null || stamp.groupId() == 0
                ? goal
                : goal.withStamp(stamp.withSignature(signature(key, member, stamp)));
    }

    /** True if masters with this secret gave the reported stamp to the reporting member. */
    public boolean isAuthentic(MemberReport report) {
        EpochStamp stamp = report.agentStatus().stamp();
        return !enabled
                || (key != null
                        && MessageDigest.isEqual(
                                signature(key, report, stamp).getBytes(StandardCharsets.UTF_8),
                                stamp.signature().getBytes(StandardCharsets.UTF_8)));
    }

    private static String signature(String key, MemberReport member, EpochStamp stamp) {
        // Names contain no space. The first word separates this use of the secret from the others.
        return hmac(
                key,
                String.join(
                        " ",
                        "stamp",
                        member.group(),
                        member.member(),
                        Long.toString(stamp.groupId()),
                        Long.toString(stamp.epoch()),
                        Long.toString(stamp.revision()),
                        Long.toString(stamp.token()),
                        Long.toString(stamp.releasedEpoch()),
                        stamp.primary()));
    }

    private static String hmac(String key, String text) {
        return HexFormat.of().formatHex(Hmac.SHA256.of(key, text), 0, SIGNATURE_BYTES);
    }
}
