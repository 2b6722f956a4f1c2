package org.haarbiter.testkit.chaos;

/**
 * The clients of each episode, as the options of {@code scripts/chaos.sh} of the same names select them.
 *
 * @param requestRate a second; 0 for none
 * @param sysbenchRate transactions a second; 0 for none
 */
record ClientOptions(int queryTimeoutSeconds, boolean haClient, int requestRate, int sysbenchRate, boolean batchJob) {
    boolean needsTables() {
        return sysbenchRate > 0 || batchJob;
    }

    /** The options that add these clients, each after a space. */
    String additionalClients() {
        return (haClient ? " --ha-client" : "")
                + (requestRate > 0 ? " --requests " + requestRate : "")
                + (sysbenchRate > 0 ? " --sysbench " + sysbenchRate : "")
                + (batchJob ? " --batch-job" : "");
    }
}
