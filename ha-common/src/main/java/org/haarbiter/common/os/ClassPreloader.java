package org.haarbiter.common.os;

import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.function.Predicate;
import java.util.jar.JarFile;

/** Loads classes that a training run does not use, so that the JVM writes them to its CDS archive. Stateless. */
public final class ClassPreloader {
    private ClassPreloader() {}

    /**
     * Loads classes from the jar of the given class, without initializing them.
     *
     * @param selected gets each class's entry, such as {@code org/haarbiter/common/os/ClassPreloader.class}
     * @throws IOException if the given class was not loaded from a readable jar
     */
    public static void loadFromJarOf(Class<?> type, Predicate<String> selected)
            throws IOException, URISyntaxException, ClassNotFoundException {
        Path jar =
                Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
        try (JarFile file = new JarFile(jar.toFile())) {
            for (String entry : file.stream().map(Object::toString).toList()) {
                if (entry.endsWith(".class") && !entry.endsWith("-info.class") && selected.test(entry)) {
                    String name = entry.substring(0, entry.length() - ".class".length());
                    Class.forName(name.replace('/', '.'), false, type.getClassLoader());
                }
            }
        }
    }
}
