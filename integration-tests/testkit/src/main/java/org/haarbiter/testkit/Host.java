package org.haarbiter.testkit;

import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadFactory;

/**
 * The host on which a testkit process runs: this machine's own network namespace, or one of a {@link VirtualNetwork}.
 */
public interface Host {

    /** The command prefix that runs a program on this host without forking; may be empty. */
    List<String> commandPrefix();

    /** Returns a factory of daemon threads that open their sockets on this host. */
    ThreadFactory threadFactory(String name);

    /** Runs {@code task} in this host's network namespace and returns its result. */
    <T> T call(Callable<T> task) throws Exception;

    /** The local machine, without a separate network namespace. */
    static Host local() {
        return new Host() {
            @Override
            public List<String> commandPrefix() {
                return List.of();
            }

            @Override
            public ThreadFactory threadFactory(String name) {
                return runnable -> {
                    Thread thread = new Thread(runnable, name);
                    thread.setDaemon(true);
                    return thread;
                };
            }

            @Override
            public <T> T call(Callable<T> task) throws Exception {
                return task.call();
            }
        };
    }
}
