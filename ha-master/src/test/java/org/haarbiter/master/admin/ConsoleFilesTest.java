package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ConsoleFilesTest {
    private static final Path DIRECTORY = Path.of("src/main/resources/console");

    /** Matches the module in both static and dynamic imports. */
    private static final Pattern IMPORT = Pattern.compile("(?:from |import ?\\(?)['\"]\\./([\\w-]+\\.js)['\"]");

    @Test
    void everyFileIsServed() throws IOException {
        try (Stream<Path> files = Files.list(DIRECTORY)) {
            assertThat(files.map(file -> file.getFileName().toString()))
                    .containsExactlyInAnyOrderElementsOf(ConsoleFiles.FILE_NAMES);
        }
    }

    @Test
    void modulesHaveNoImportCycle() throws IOException {
        List<String> reached = new ArrayList<>();

        visit("app.js", List.of(), reached);

        assertThat(reached)
                .as("the modules that app.js imports, directly or indirectly")
                .containsAll(ConsoleFiles.FILE_NAMES.stream()
                        .filter(name -> name.endsWith(".js"))
                        .toList());
    }

    private static void visit(String module, List<String> importers, List<String> reached) throws IOException {
        assertThat(importers).as("import cycle through %s", module).doesNotContain(module);
        if (module.equals("lit-html.js") || reached.contains(module)) {
            return;
        }
        reached.add(module);
        List<String> path = new ArrayList<>(importers);
        path.add(module);
        var imports = IMPORT.matcher(Files.readString(DIRECTORY.resolve(module)));
        while (imports.find()) {
            visit(imports.group(1), path, reached);
        }
    }
}
