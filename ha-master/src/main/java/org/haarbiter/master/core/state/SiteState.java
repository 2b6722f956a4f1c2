package org.haarbiter.master.core.state;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The operators' orders for a data centre as a whole. Immutable.
 *
 * @param pause the pause of the groups whose primary is in this data centre; null for none
 * @param evacuation the order to move its primaries elsewhere; null for none
 */
public record SiteState(@Nullable Pause pause, @Nullable Evacuation evacuation) {
    /** A site without any orders. */
    public static final SiteState DEFAULT = new SiteState(null, null);

    /** True if no member in this site is to become a primary while there is another candidate. */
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
