package org.haarbiter.common.tls;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;

/**
 * Reads the file of revoked certificates. Each line has a serial number as printed by {@code openssl x509 -serial}, and
 * the certificate's owner after {@code #}.
 */
final class RevocationList {
    private static final Pattern SERIAL = Pattern.compile("[0-9a-fA-F]{1,40}");

    private RevocationList() {}

    static Set<BigInteger> read(Path file) {
        List<String> lines;
        try {
            lines = Files.readAllLines(file, StandardCharsets.UTF_8);
        } catch (NoSuchFileException e) {
            throw new SettingsException(file + ": not found (must be a file of serial numbers, which may be empty)", e);
        } catch (IOException e) {
            throw new SettingsException(
                    file + ": cannot be read (" + ErrorText.of(e)
                            + "); must be a file of serial numbers, which may be empty",
                    e);
        }
        Set<BigInteger> serials = new HashSet<>();
        for (int i = 0; i < lines.size(); i++) {
            String serial = lines.get(i)
                    .replaceFirst("#.*", "")
                    .strip()
                    .replaceFirst("(?i)^(serial=)?(0x)?", "")
                    .replace(":", "");
            if (serial.isEmpty()) {
                continue;
            }
            if (!SERIAL.matcher(serial).matches()) {
                throw new SettingsException(
                        file + ":" + (i + 1) + ": '" + serial
                                + "' (must be a serial number, as printed by openssl x509 -noout -serial)",
                        null);
            }
            serials.add(new BigInteger(serial, 16));
        }
        return Set.copyOf(serials);
    }
}
