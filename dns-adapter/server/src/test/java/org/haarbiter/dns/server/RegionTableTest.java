package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RegionTableTest {

    private static final List<String> NAMES = List.of("north", "south", "overseas");
    private static final RegionNames REGIONS = new RegionNames(NAMES);

    private static String regionOf(RegionTable table, String address) throws UnknownHostException {
        byte[] bytes = InetAddress.getByName(address).getAddress();
        int region = table.regionOf(Cidr.high(bytes), Cidr.low(bytes));
        return region == RegionNames.NONE ? "none" : NAMES.get(region);
    }

    @Test
    void longestPrefixWins() throws UnknownHostException {
        RegionTable table = RegionTable.parse(
                List.of(
                        "# who is where",
                        "10.0.0.0/8   overseas # the rest",
                        "10.1.0.0/16\tnorth",
                        "",
                        "10.1.2.0/24 south",
                        "10.1.2.3    overseas",
                        "fd00:1::/32 north",
                        "fd00:1:5::/48 south"),
                REGIONS);
        assertThat(regionOf(table, "9.255.255.255")).isEqualTo("none");
        assertThat(regionOf(table, "10.0.0.0")).isEqualTo("overseas");
        assertThat(regionOf(table, "10.1.0.0")).isEqualTo("north");
        assertThat(regionOf(table, "10.1.2.2")).isEqualTo("south");
        assertThat(regionOf(table, "10.1.2.3")).isEqualTo("overseas");
        assertThat(regionOf(table, "10.1.2.4")).isEqualTo("south");
        assertThat(regionOf(table, "10.1.3.0")).isEqualTo("north");
        assertThat(regionOf(table, "10.2.0.0")).isEqualTo("overseas");
        assertThat(regionOf(table, "11.0.0.0")).isEqualTo("none");
        assertThat(regionOf(table, "fd00:1::1")).isEqualTo("north");
        assertThat(regionOf(table, "fd00:1:5:ffff::")).isEqualTo("south");
        assertThat(regionOf(table, "fd00:1:6::")).isEqualTo("north");
        assertThat(regionOf(table, "fd00:2::")).isEqualTo("none");
        assertThat(regionOf(RegionTable.EMPTY, "10.0.0.1")).isEqualTo("none");
    }

    @Test
    void reportsAllErrorsWithLineNumbers() {
        assertThatThrownBy(() -> RegionTable.parse(
                        List.of(
                                "10.0.0.0/8 east",
                                "10.0.0.1/8 north",
                                "10.0.0.0/33 north",
                                "north",
                                "a.b.c.d north",
                                "10.1.0.0/16 north",
                                "10.1.0.0/16 south"),
                        REGIONS))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("line 1: region 'east' (must be one of north, south, overseas)")
                .hasMessageContaining("line 2: '10.0.0.1/8' (has host bits set")
                .hasMessageContaining("line 3: '10.0.0.0/33' (must be ADDRESS/BITS")
                .hasMessageContaining("line 4: does not begin with a network (must be NETWORK REGION")
                .hasMessageContaining("line 5: 'a.b.c.d'")
                .hasMessageContaining("line 7: 10.1.0.0/16 (duplicates line 6");
    }

    /** Compares the region and the scope with a linear search over random networks. */
    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5})
    void matchesLinearLookup(long seed) throws UnknownHostException {
        Random random = new Random(seed);
        Map<Cidr, Integer> networks = new HashMap<>();
        for (int i = 0; i < 60; i++) {
            boolean ipv4 = random.nextBoolean();
            // Vary only a few bits, so that networks nest and are adjacent.
            byte[] address = new byte[ipv4 ? 4 : 16];
            for (int octet = 0; octet < 4; octet++) {
                address[octet] = (byte) (random.nextInt(4) * 64);
            }
            int bits = random.nextInt(0, 33);
            int prefixBits = ipv4 ? bits + Cidr.IPV4_BITS : bits;
            networks.put(
                    new Cidr(
                            Cidr.high(address) & Cidr.highMask(prefixBits),
                            Cidr.low(address) & Cidr.lowMask(prefixBits),
                            prefixBits),
                    random.nextInt(3));
        }
        RegionTable table = new RegionTable(networks);
        for (int i = 0; i < 2_000; i++) {
            byte[] address = new byte[random.nextBoolean() ? 4 : 16];
            random.nextBytes(address);
            for (int octet = 0; octet < 4; octet++) {
                address[octet] = (byte) (random.nextInt(4) * 64 + (random.nextInt(8) == 0 ? random.nextInt(64) : 0));
            }
            long high = Cidr.high(address);
            long low = Cidr.low(address);
            int expected = linearLookup(networks, high, low);
            assertThat(table.regionOf(high, low))
                    .as("seed %d, %s", seed, InetAddress.getByAddress(address))
                    .isEqualTo(expected);
            int scope = table.scopeBits(high, low);
            for (int other = 0; other < 20; other++) {
                long otherHigh = (high & Cidr.highMask(scope)) | (random.nextLong() & ~Cidr.highMask(scope));
                long otherLow = (low & Cidr.lowMask(scope)) | (random.nextLong() & ~Cidr.lowMask(scope));
                assertThat(linearLookup(networks, otherHigh, otherLow))
                        .as("seed %d, scope %d of %s", seed, scope, InetAddress.getByAddress(address))
                        .isEqualTo(expected);
            }
            assertThat(scope == 0 || widerScopeDiffers(networks, high, low, scope, expected))
                    .as(
                            "seed %d, scope %d of %s is no wider than it must be",
                            seed, scope, InetAddress.getByAddress(address))
                    .isTrue();
        }
    }

    private static int linearLookup(Map<Cidr, Integer> networks, long high, long low) {
        int bits = -1;
        int region = RegionNames.NONE;
        for (Map.Entry<Cidr, Integer> network : networks.entrySet()) {
            if (network.getKey().prefixBits() > bits && network.getKey().contains(high, low)) {
                bits = network.getKey().prefixBits();
                region = network.getValue();
            }
        }
        return region;
    }

    /** Whether the next wider scope contains an address of another region. Only network boundaries need checking. */
    private static boolean widerScopeDiffers(
            Map<Cidr, Integer> networks, long high, long low, int scopeBits, int region) {
        int bits = scopeBits - 1;
        Cidr wider = new Cidr(high & Cidr.highMask(bits), low & Cidr.lowMask(bits), bits);
        boolean differs = linearLookup(networks, wider.high(), wider.low()) != region;
        for (Cidr network : networks.keySet()) {
            long endLow = network.low() | ~Cidr.lowMask(network.prefixBits());
            long endHigh = network.high() | ~Cidr.highMask(network.prefixBits());
            long afterLow = endLow + 1;
            long afterHigh = afterLow == 0 ? endHigh + 1 : endHigh;
            differs |= wider.contains(network.high(), network.low())
                    && linearLookup(networks, network.high(), network.low()) != region;
            differs |= wider.contains(afterHigh, afterLow) && linearLookup(networks, afterHigh, afterLow) != region;
        }
        return differs;
    }
}
