package org.haarbiter.master.core.state.policy;

import org.haarbiter.common.model.text.EnumLabels;

/** Whether the next primary should be in the site of the current one. */
public enum SitePolicy {
    /** The site only breaks ties. */
    ANY,
    /** A replica in the same site is preferred, regardless of promotion priorities. */
    PREFER_SAME,
    /** Only an operator moves the primary to another site. */
    SAME_ONLY;

    /** The value in settings and commands, such as {@code prefer-same}. */
    public String label() {
        return EnumLabels.kebab(this);
    }
}
