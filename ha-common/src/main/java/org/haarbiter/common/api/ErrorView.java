package org.haarbiter.common.api;

import org.jspecify.annotations.Nullable;

/**
 * An error response.
 *
 * @param error {@code bad-request}, {@code unauthenticated}, {@code forbidden}, {@code not-found},
 *     {@code method-not-allowed}, {@code too-many-requests}, {@code not-leader}, {@code no-leader},
 *     {@code overloaded}, {@code timeout} or {@code internal-error}
 * @param message a message for the operator, including the remedy
 * @param leader the address of the leader's admin API, {@code HOST:PORT}; null if unknown
 */
public record ErrorView(
        String error, String message, @Nullable String leader) {}
