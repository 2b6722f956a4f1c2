package org.haarbiter.common.os;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Objects;
import java.util.Properties;

/** The version of HA Arbiter that this process runs. Maven writes it into {@code version.properties}. */
public final class BuildVersion {
    /** The project version, such as {@code 1.2.0} or {@code 1.2.0-rc.1}. */
    public static final String VERSION = read();

    private BuildVersion() {}

    private static String read() {
        try (InputStream in = BuildVersion.class.getResourceAsStream("version.properties")) {
            Properties properties = new Properties();
            properties.load(Objects.requireNonNull(in, "this build does not contain version.properties"));
            return Objects.requireNonNull(properties.getProperty("version"), "version.properties has no version");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
