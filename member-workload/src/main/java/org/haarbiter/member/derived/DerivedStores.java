package org.haarbiter.member.derived;

import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.member.settings.MemberSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The caches of all sites, one of which is local, and all search clusters. Thread-safe. */
public final class DerivedStores implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DerivedStores.class);

    private final Map<String, WatermarkStore> byName = new TreeMap<>();
    private final Map<String, RedisCache> caches = new TreeMap<>();
    private final @Nullable RedisCache localCache;

    /** Creates the stores without connecting. */
    public DerivedStores(MemberSettings settings) {
        settings.stores()
                .caches()
                .forEach((site, cache) ->
                        caches.put(MemberSettings.cacheName(site), new RedisCache(cache, settings.shards())));
        byName.putAll(caches);
        MemberSettings.Search search = settings.stores().search();
        if (search != null) {
            search.clusters()
                    .forEach((name, cluster) ->
                            byName.put(MemberSettings.clusterName(name), new SearchCluster(search.index(), cluster)));
        }
        localCache = caches.get(MemberSettings.cacheName(settings.stores().site()));
    }

    /** All stores by display name. */
    public Map<String, WatermarkStore> all() {
        return Collections.unmodifiableMap(byName);
    }

    /** The stores that are caches. */
    public Map<String, RedisCache> caches() {
        return Collections.unmodifiableMap(caches);
    }

    /** Writes these members to the local cache, best effort. */
    public void fillLocal(List<MemberDocument> members) {
        if (localCache != null) {
            offer(localCache, members);
        }
    }

    /** Writes members to the sink, best effort. A caller that needs certainty verifies later. */
    public static void offer(ChangeSink sink, Collection<MemberDocument> members) {
        try {
            sink.put(members);
        } catch (DerivedStoreException e) {
            LOG.debug("cannot write {} members to a derived store", members.size(), e);
        }
    }

    @Override
    public void close() {
        byName.values().forEach(DerivedStore::close);
    }
}
