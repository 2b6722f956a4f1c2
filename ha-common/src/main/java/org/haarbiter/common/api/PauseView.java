package org.haarbiter.common.api;

/**
 * A pause, which suspends all automation.
 *
 * @param actor the operator who set the pause
 * @param reason the reason for the pause
 * @param timestampMillis when the pause was set
 * @param untilMillis when the pause expires, by the leader's wall clock; 0 if an operator must end it
 * @param scope what is paused, as an argument of {@code hactl resume}: a group, {@code --site SITE} or {@code --fleet}
 */
public record PauseView(String actor, String reason, long timestampMillis, long untilMillis, String scope) {}
