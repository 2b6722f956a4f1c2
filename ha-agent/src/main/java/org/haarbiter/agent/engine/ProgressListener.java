package org.haarbiter.agent.engine;

/** Receives the progress of a rebuild; must not block. */
@FunctionalInterface
public interface ProgressListener {
    /**
     * Reports the progress of the rebuild.
     *
     * @param stage a description of the current stage, for operators
     * @param doneBytes the bytes copied so far
     * @param totalBytes the estimated total; -1 if unknown
     */
    void onProgress(String stage, long doneBytes, long totalBytes);
}
