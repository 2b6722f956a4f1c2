package org.haarbiter.system;

import java.nio.file.DirectoryStream;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ServerBinaries;

/** Builds a checkout that links to this one, apart from the scripts and one mutated jar. */
public final class MutatedCheckout {
    private MutatedCheckout() {}

    /** Fills an empty directory. The classes, by binary name, belong either to the agent or to the master. */
    public static void create(Path directory, Map<String, byte[]> classes) throws Exception {
        Path root = Checkout.root();
        boolean inAgent = classes.keySet().iterator().next().startsWith("org.haarbiter.agent.");
        ServerBinaries.run("cp", "-a", root.resolve("scripts").toString(), directory.toString());
        for (String module : List.of("conf", "integration-tests", inAgent ? "ha-master" : "ha-agent")) {
            Files.createSymbolicLink(directory.resolve(module), root.resolve(module));
        }
        String target = inAgent ? "ha-agent/target" : "ha-master/target";
        Path copy = Files.createDirectories(directory.resolve(target));
        Files.createSymbolicLink(copy.resolve("lib"), root.resolve(target).resolve("lib"));
        try (DirectoryStream<Path> jars = Files.newDirectoryStream(root.resolve(target), "*.jar")) {
            for (Path jar : jars) {
                try (FileSystem contents =
                        FileSystems.newFileSystem(Files.copy(jar, copy.resolve(jar.getFileName())))) {
                    for (Map.Entry<String, byte[]> mutated : classes.entrySet()) {
                        Files.write(
                                contents.getPath(mutated.getKey().replace('.', '/') + ".class"), mutated.getValue());
                    }
                }
            }
        }
    }
}
