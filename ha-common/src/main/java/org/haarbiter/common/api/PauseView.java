package org.haarbiter.common.api;

/**
 * A pause: nothing automatic happens while it lasts.
 *
 * @param actor the operator who set the pause
 * @param reason the reason for the pause
 * @param timestampMillis when the pause was set
 * @param untilMillis when the pause ends by itself, by the leader's wall clock; 0 if an operator must end it
 * @param scope what is paused, as {@code hactl resume} names it: a group, {@code --site SITE} or {@code --fleet}
 */
public record PauseView(String actor, String reason, long timestampMillis, long untilMillis, String scope) {}
