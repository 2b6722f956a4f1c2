package org.haarbiter.agent.engine;

/** A listener for the progress of a copy; it must return at once. */
@FunctionalInterface
public interface ProgressListener {
    /**
     * Reports the progress of the copy.
     *
     * @param stage the current stage, in words for an operator
     * @param doneBytes the bytes copied so far
     * @param totalBytes the estimated total; -1 if unknown
     */
    void onProgress(String stage, long doneBytes, long totalBytes);
}
