package org.haarbiter.testkit;

import java.nio.file.Files;
import java.nio.file.Path;

/** Locates files of the source checkout, from any working directory inside it. */
public final class Checkout {

    private Checkout() {}

    /** The root directory. */
    public static Path root() {
        Path directory = Path.of("").toAbsolutePath();
        while (directory != null
                && !Files.isExecutable(directory.resolve("scripts/bin").resolve("ha-master"))) {
            directory = directory.getParent();
        }
        if (directory == null) {
            throw new IllegalStateException("scripts/bin/ha-master was not found above "
                    + Path.of("").toAbsolutePath() + ": run this inside the checkout");
        }
        return directory;
    }

    /** The absolute path of the script that starts {@code ha-master}, {@code ha-agent} or {@code hactl}. */
    public static String launcher(String name) {
        return root().resolve("scripts/bin").resolve(name).toString();
    }
}
