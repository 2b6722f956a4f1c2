package org.haarbiter.testkit.server;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import org.haarbiter.testkit.Shell;

/**
 * Security for an {@link ElasticsearchNode}, over plain HTTP. The agents have the account and the role that the
 * documentation prescribes. Requests without credentials act as a superuser, so the tests' own clients need none.
 */
public final class ElasticsearchSecurity {
    /** The lines of {@code elasticsearch.yml} that turn it on. */
    public static final List<String> SETTINGS = List.of(
            "xpack.security.enabled: true",
            "xpack.security.authc.anonymous.roles: superuser",
            "xpack.security.authc.anonymous.username: tests");

    /** The name of the agents' role. */
    public static final String ROLE = "ha_agent";

    private static final String PLUGIN = "MissingModulesPlugin";
    private static final int HASH_ITERATIONS = 10_000;

    private ElasticsearchSecurity() {}

    /** Writes the agents' account and role to a node's files. A running node reloads them within seconds. */
    public static void writeAccount(Path config) throws IOException {
        TestAccount agent = TestAccount.AGENT;
        Path guide = Stream.iterate(Path.of("").toAbsolutePath(), Objects::nonNull, Path::getParent)
                .map(directory -> directory.resolve("docs/how-to/elasticsearch.md"))
                .filter(Files::exists)
                .findFirst()
                .orElseThrow();
        String role = Files.readString(guide)
                .lines()
                .dropWhile(line -> !line.strip().equals(ROLE + ":"))
                .takeWhile(line -> !line.isBlank())
                .collect(Collectors.joining("\n"));
        Files.writeString(
                config.resolve("roles.yml"),
                role.stripIndent().replace("orders", ElasticsearchCluster.WRITE_ALIAS) + "\n");
        Files.writeString(config.resolve("users_roles"), ROLE + ":" + agent.user() + "\n");
        Files.writeString(config.resolve("users"), agent.user() + ":" + hash(agent.password()) + "\n");
    }

    private static String hash(String password) throws IOException {
        byte[] salt = new byte[32];
        try {
            byte[] key = SecretKeyFactory.getInstance("PBKDF2WithHmacSHA512")
                    .generateSecret(new PBEKeySpec(password.toCharArray(), salt, HASH_ITERATIONS, 256))
                    .getEncoded();
            Base64.Encoder base64 = Base64.getEncoder();
            return "{PBKDF2}" + HASH_ITERATIONS + "$" + base64.encodeToString(salt) + "$" + base64.encodeToString(key);
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot hash a password", e);
        }
    }

    /**
     * Returns a program that can create the security index. Elastic's test build cannot, so it is copied to
     * {@code copy} and gets a plugin.
     */
    static synchronized Path program(Path program, Path copy) throws IOException {
        Path home = program.toAbsolutePath().resolveSibling("..").normalize();
        if (Files.isDirectory(home.resolve("modules/analysis-common"))) {
            return program;
        }
        if (!Files.exists(copy)) {
            Files.createDirectories(copy.getParent());
            Shell.run(List.of("cp", "-r", home + "/.", copy.toString()), "");
            installPlugin(copy);
        }
        return copy.resolve("bin/elasticsearch");
    }

    private static void installPlugin(Path home) throws IOException {
        Path build = Files.createDirectory(home.resolve("build"));
        Path source = build.resolve(PLUGIN + ".java");
        try (InputStream text =
                ElasticsearchSecurity.class.getResourceAsStream("/elasticsearch/" + PLUGIN + ".java.txt")) {
            Files.copy(Objects.requireNonNull(text), source);
        }
        Path plugin = Files.createDirectories(home.resolve("plugins/missing-modules"));
        Path tools = Path.of(System.getProperty("java.home"), "bin");
        Shell.run(
                List.of(
                        tools + "/javac",
                        "-proc:none",
                        "-d",
                        build.toString(),
                        "-cp",
                        home + "/lib/*",
                        source.toString()),
                "");
        Shell.run(List.of(tools + "/jar", "cf", plugin + "/plugin.jar", "-C", build.toString(), "."), "");
        String version = Files.readAllLines(home.resolve("modules/x-pack-core/plugin-descriptor.properties")).stream()
                .filter(line -> line.startsWith("elasticsearch.version="))
                .findFirst()
                .orElseThrow();
        Files.write(
                plugin.resolve("plugin-descriptor.properties"),
                List.of(
                        "name=missing-modules",
                        "description=for tests",
                        "version=1",
                        "classname=org.haarbiter.testkit." + PLUGIN,
                        "java.version=17",
                        version));
    }
}
