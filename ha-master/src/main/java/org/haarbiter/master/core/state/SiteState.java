package org.haarbiter.master.core.state;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The pause and evacuation state of a site. Immutable.
 *
 * @param pause the pause of the groups whose primary is in this site; null for none
 * @param evacuation the site's evacuation; null for none
 */
public record SiteState(@Nullable Pause pause, @Nullable Evacuation evacuation) {
    /** A site that is neither paused nor evacuated. */
    public static final SiteState DEFAULT = new SiteState(null, null);

    /** True if members in this site are promoted only when there is no other candidate. */
    public boolean isAvoided() {
        return evacuation != null && evacuation.stage().avoidsSite();
    }

    /** True if both have the same pause, and an evacuation at the same stage. */
    boolean hasSameOverridesAs(SiteState other) {
        return Objects.equals(pause, other.pause)
                && ((evacuation == null || other.evacuation == null)
                        ? evacuation == null && other.evacuation == null
                        : evacuation.stage() == other.evacuation.stage());
    }
}
