package org.haarbiter.common.api;

/**
 * A data centre in one line.
 *
 * @param name as the agents there have it in their settings
 * @param primaries how many members there take writes, or are to
 * @param members how many members of any adopted group are there
 * @param paused nothing automatic happens there
 * @param evacuation the stage, as {@link SiteView.EvacuationView} has it; empty for none
 */
public record SiteSummary(String name, int primaries, int members, boolean paused, String evacuation) {}
