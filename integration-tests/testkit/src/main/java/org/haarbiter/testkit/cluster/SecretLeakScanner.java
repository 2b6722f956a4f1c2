package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.testkit.server.TestAccount;

/**
 * Detects passwords in the output of masters, agents and hactl. All logs and audit logs are scanned whenever a test
 * cluster stops, as is all captured hactl output. {@link #main} scans the reports of a whole test run.
 */
public final class SecretLeakScanner {
    /** Matches a password in a credentials file. */
    private static final Pattern PASSWORD = Pattern.compile("(?m)^\\s*password:\\s*(\\S{6,})\\s*$");

    private static final Pattern LOG_FILE = Pattern.compile("log(\\.\\d+)?|.*\\.jsonl(\\.\\d+)?");
    private static final int DEPTH = 3;

    private SecretLeakScanner() {}

    /** Searches the given directories recursively. Exits with 1 if a file contains a password of the testkit. */
    public static void main(String[] arguments) throws IOException {
        List<String> leaks = new ArrayList<>();
        for (String directory : arguments) {
            try (Stream<Path> files = Files.walk(Path.of(directory))) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    leaks.addAll(findLeaks(file.toString(), Files.readAllBytes(file), testPasswords()));
                }
            }
        }
        leaks.forEach(System.err::println);
        System.exit(leaks.isEmpty() ? 0 : 1);
    }

    /** The passwords of the test accounts, which exist on every testkit server. */
    static SortedSet<String> testPasswords() {
        TreeSet<String> secrets = new TreeSet<>();
        for (TestAccount account : TestAccount.values()) {
            secrets.add(account.password());
        }
        return secrets;
    }

    /**
     * Searches the files that a test cluster's processes have written for passwords.
     *
     * @throws IllegalStateException if a file contains a password. The message gives the place, but not the password
     */
    public static void assertNoLeaks(Path workDir) throws IOException {
        SortedSet<String> secrets = testPasswords();
        List<Path> logs = new ArrayList<>();
        try (Stream<Path> files = Files.walk(workDir, DEPTH)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                String name = String.valueOf(file.getFileName());
                if (name.endsWith(".yaml")) {
                    Matcher password = PASSWORD.matcher(Files.readString(file));
                    while (password.find()) {
                        secrets.add(password.group(1));
                    }
                } else if (LOG_FILE.matcher(name).matches()) {
                    logs.add(file);
                }
            }
        }
        List<String> leaks = new ArrayList<>();
        for (Path file : logs) {
            leaks.addAll(findLeaks(file.toString(), Files.readAllBytes(file), secrets));
        }
        failOnLeaks(leaks);
    }

    /** Searches a text for the testkit's passwords, and throws if it contains one. */
    static void assertNoLeaks(String source, String text) {
        failOnLeaks(findLeaks(source, text.getBytes(StandardCharsets.UTF_8), testPasswords()));
    }

    private static void failOnLeaks(List<String> leaks) {
        if (!leaks.isEmpty()) {
            throw new IllegalStateException("a password was leaked: " + String.join("; ", leaks));
        }
    }

    private static List<String> findLeaks(String source, byte[] content, SortedSet<String> secrets) {
        // ISO 8859-1 maps every byte to one character, so content in any encoding can be decoded.
        String text = new String(content, StandardCharsets.ISO_8859_1);
        List<String> leaks = new ArrayList<>();
        for (String secret : secrets) {
            int index = text.indexOf(secret);
            if (index >= 0) {
                long line =
                        text.substring(0, index).chars().filter(c -> c == '\n').count() + 1;
                int from = Math.max(text.lastIndexOf('\n', index) + 1, index - 80);
                leaks.add(source + ":" + line + ": '" + text.substring(from, index) + "***'");
            }
        }
        return leaks;
    }
}
