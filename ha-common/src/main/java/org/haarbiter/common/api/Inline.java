package org.haarbiter.common.api;

/**
 * A part of a larger record of the API. In JSON its fields stand among those of the whole, without an object of their own.
 *
 * <p>The whole marks that component with Jackson's {@code JsonUnwrapped}. {@code hactl} goes by this interface instead, since reading
 * annotations would slow its start.
 */
public interface Inline {}
