package org.haarbiter.dns.server;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of all data used to answer queries. Immutable.
 *
 * @param zones the zones, longest name first, so that the first match is the closest
 * @param regions maps addresses to regions
 * @param notReadyReason why the server is not ready to answer; empty if it is ready
 */
record Catalog(List<Zone> zones, RegionTable regions, String notReadyReason) {

    /** A configured zone, with or without contents. */
    static final class Zone {
        final String name;
        final byte[] origin;
        final int hash;
        /** The zone's encoded contents; null until the zone is served for the first time. */
        final @Nullable ZoneSnapshot snapshot;

        Zone(String name, @Nullable ZoneSnapshot snapshot) {
            this.name = name;
            this.origin = WireName.of(name);
            this.hash = WireName.hash(origin);
            this.snapshot = snapshot;
        }
    }

    Catalog {
        List<Zone> sorted = new ArrayList<>(zones);
        sorted.sort(Comparator.comparingInt((Zone zone) -> zone.origin.length).reversed());
        zones = List.copyOf(sorted);
    }

    /** The zone with exactly this name, or null. */
    @Nullable
    Zone zone(String name) {
        for (Zone zone : zones) {
            if (zone.name.equals(name)) {
                return zone;
            }
        }
        return null;
    }

    Catalog with(ZoneSnapshot snapshot) {
        List<Zone> changed = new ArrayList<>();
        for (Zone zone : zones) {
            changed.add(zone.name.equals(snapshot.contents.origin()) ? new Zone(zone.name, snapshot) : zone);
        }
        return new Catalog(changed, regions, notReadyReason);
    }

    Catalog with(RegionTable table) {
        return new Catalog(zones, table, notReadyReason);
    }

    Catalog withNotReadyReason(String message) {
        return new Catalog(zones, regions, message);
    }
}
