package org.haarbiter.admin;

/**
 * The caller's identity. {@code GET /v1/me}.
 *
 * @param name the name that a certificate or a token proves; empty if no proof is required
 * @param role {@code viewer}, {@code operator} or {@code admin}
 */
public record MeView(String name, String role) {}
