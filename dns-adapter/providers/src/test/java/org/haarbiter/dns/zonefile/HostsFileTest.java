package org.haarbiter.dns.zonefile;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.dns.zonefile.ZoneFileSettings.Format;
import org.junit.jupiter.api.Test;

class HostsFileTest extends ManagedFileContract {

    @Override
    protected Format format() {
        return Format.HOSTS;
    }

    @Override
    protected String commentPrefix() {
        return "#";
    }

    @Override
    protected boolean supportsTtls() {
        return false;
    }

    @Override
    protected List<String> lookup(String name) {
        List<String> addresses = new ArrayList<>();
        for (String line : lines()) {
            String[] tokens = line.split("\t", -1);
            if (!line.startsWith("#") && tokens.length == 2 && tokens[1].equals(name + ".db.test")) {
                addresses.add(tokens[0].replaceFirst("^fd00(:0)+:", "fd00::"));
            }
        }
        return addresses;
    }

    @Override
    protected List<String> epochTexts(String epochName) {
        String prefix = "# epoch " + epochName + ".db.test ";
        return lines().stream()
                .filter(line -> line.startsWith(prefix))
                .map(line -> line.substring(prefix.length()))
                .toList();
    }

    @Test
    void writesBlockInHostsFormat() {
        assertPublishes(provider(), desired(3, "10.0.0.1", "10.0.0.2", "10.0.0.3"));
        assertThat(lines())
                .containsExactly(
                        "# BEGIN HA Arbiter db.test. (written by the masters; manual edits in this block are overwritten)",
                        "# epoch " + epochName() + ".db.test 3",
                        "10.0.0.2\t" + readName() + ".db.test",
                        "10.0.0.3\t" + readName() + ".db.test",
                        "10.0.0.1\t" + writeName() + ".db.test",
                        "# END HA Arbiter db.test.");
    }
}
