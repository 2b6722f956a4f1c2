package org.haarbiter.common.api;

/**
 * A one-line summary of a site.
 *
 * @param name the site, as configured in the agents' settings
 * @param primaries the number of current or designated primaries in the site
 * @param members the number of members of adopted groups in the site
 * @param paused true if automation is paused for the site
 * @param evacuation the stage, as in {@link SiteView.EvacuationView}; empty for none
 */
public record SiteSummary(String name, int primaries, int members, boolean paused, String evacuation) {}
