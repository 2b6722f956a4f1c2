package org.haarbiter.master.core.state.policy;

/** The largest failure that a group must survive without an operator. */
public enum Survival {
    /** {@link #SITE} if the members are in several sites, and otherwise {@link #HOST}. */
    AUTO,
    /** Any one host. Every useful replica acknowledges commits, so a commit waits only for the nearest. */
    HOST,
    /** Any one site. Only replicas outside the primary's site acknowledge commits, as long as one of them works. */
    SITE;

    /** True if a group with this policy must survive the loss of a site. */
    public boolean coversSite(boolean inSeveralSites) {
        return this == SITE || (this == AUTO && inSeveralSites);
    }
}
