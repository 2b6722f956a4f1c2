package org.haarbiter.testkit;

import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadFactory;

/** The host on which a process of the testkit runs: this machine as it is, or a network namespace of {@link VirtualNetwork}. */
public interface Host {

    /** The prefix that makes a command run on this host, as the same process; may be empty. */
    List<String> commandPrefix();

    /** Makes daemon threads whose sockets are on this host. */
    ThreadFactory threadFactory(String name);

    /** Runs {@code task} with its sockets on this host and hands its result back. */
    <T> T call(Callable<T> task) throws Exception;

    /** Says whether 127.x addresses must be configured before a server that asks the kernel for them can listen. */
    boolean ownsLoopback();

    /** This machine as it is. */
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

            @Override
            public boolean ownsLoopback() {
                return true;
            }
        };
    }
}
