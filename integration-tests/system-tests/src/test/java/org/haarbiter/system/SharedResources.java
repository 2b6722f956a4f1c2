package org.haarbiter.system;

import static org.junit.jupiter.api.Assertions.assertAll;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestWatcher;
import org.junit.jupiter.api.function.Executable;

/**
 * The work directory and the processes that the ordered tests of one class share. After the last test it closes the
 * resources in reverse order, and deletes the directory unless anything failed. Register it in a static field.
 */
public final class SharedResources implements BeforeAllCallback, TestWatcher, AfterAllCallback {
    private final String name;
    private final List<Executable> closers = new ArrayList<>();
    private @Nullable Path workDir;
    private boolean failed;

    public SharedResources(String name) {
        this.name = name;
    }

    /** The work directory. It exists from before {@code @BeforeAll}. */
    public Path workDir() {
        return Objects.requireNonNull(workDir, "the extension is not registered in a static field");
    }

    /** Returns the resource, and closes it after the last test. */
    public <T extends AutoCloseable> T add(T resource) {
        closers.add(0, resource::close);
        return resource;
    }

    @Override
    public void beforeAll(ExtensionContext context) throws IOException {
        failed = false;
        workDir = WorkDirectories.create("ha-arbiter-" + name + "-");
        System.out.println("logs are kept in " + workDir + " if this fails");
    }

    @Override
    public void testFailed(ExtensionContext context, @Nullable Throwable cause) {
        failed = true;
    }

    @Override
    public void afterAll(ExtensionContext context) throws IOException {
        // The subclasses of a test class share this object.
        List<Executable> open = List.copyOf(closers);
        closers.clear();
        assertAll("closing the shared resources", open);
        if (!failed && context.getExecutionException().isEmpty()) {
            WorkDirectories.delete(workDir());
        }
    }
}
