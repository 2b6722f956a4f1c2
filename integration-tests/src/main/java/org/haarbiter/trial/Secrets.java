package org.haarbiter.trial;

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
import org.haarbiter.lab.Account;

/**
 * Finds passwords that masters, agents or hactl have printed. When an arena ends, it searches all logs and switch logs, whatever was
 * tried in it. Every answer of hactl is searched too. {@link #main} searches the reports of a whole test run.
 */
public final class Secrets {
    /** The pattern of a password in the files from which credentials are read. */
    private static final Pattern PASSWORD = Pattern.compile("(?m)^\\s*password:\\s*(\\S{6,})\\s*$");

    private static final Pattern SAID_BY_US = Pattern.compile("log(\\.\\d+)?|.*\\.jsonl(\\.\\d+)?");
    private static final int DEPTH = 3;

    private Secrets() {}

    /** Searches the given directories recursively. Exits with 1 if a file contains a password of the lab. */
    public static void main(String[] arguments) throws IOException {
        List<String> found = new ArrayList<>();
        for (String directory : arguments) {
            try (Stream<Path> files = Files.walk(Path.of(directory))) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    found.addAll(in(file.toString(), Files.readAllBytes(file), ofLab()));
                }
            }
        }
        found.forEach(System.err::println);
        System.exit(found.isEmpty() ? 0 : 1);
    }

    /** The passwords that every server of the lab knows. */
    static SortedSet<String> ofLab() {
        TreeSet<String> secrets = new TreeSet<>();
        for (Account account : Account.values()) {
            secrets.add(account.password());
        }
        return secrets;
    }

    /**
     * Searches the files that an arena's processes have written for passwords.
     *
     * @throws IllegalStateException if a file contains a password. The message gives the place, but not the password
     */
    static void mustNotBeSaid(Path work) throws IOException {
        SortedSet<String> secrets = ofLab();
        List<Path> said = new ArrayList<>();
        try (Stream<Path> files = Files.walk(work, DEPTH)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                String name = String.valueOf(file.getFileName());
                if (name.endsWith(".yaml")) {
                    Matcher password = PASSWORD.matcher(Files.readString(file));
                    while (password.find()) {
                        secrets.add(password.group(1));
                    }
                } else if (SAID_BY_US.matcher(name).matches()) {
                    said.add(file);
                }
            }
        }
        List<String> found = new ArrayList<>();
        for (Path file : said) {
            found.addAll(in(file.toString(), Files.readAllBytes(file), secrets));
        }
        check(found);
    }

    /** Searches a text for the lab's passwords, and throws if it contains one. */
    static void mustNotBeSaid(String where, String text) {
        check(in(where, text.getBytes(StandardCharsets.UTF_8), ofLab()));
    }

    private static void check(List<String> found) {
        if (!found.isEmpty()) {
            throw new IllegalStateException("a password was said aloud: " + String.join("; ", found));
        }
    }

    private static List<String> in(String where, byte[] content, SortedSet<String> secrets) {
        // Whatever the encoding, each byte is one character of this one.
        String text = new String(content, StandardCharsets.ISO_8859_1);
        List<String> found = new ArrayList<>();
        for (String secret : secrets) {
            int at = text.indexOf(secret);
            if (at >= 0) {
                long line = text.substring(0, at).chars().filter(c -> c == '\n').count() + 1;
                int from = Math.max(text.lastIndexOf('\n', at) + 1, at - 80);
                found.add(where + ":" + line + ": '" + text.substring(from, at) + "***'");
            }
        }
        return found;
    }
}
