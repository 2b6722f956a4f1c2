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

/** All centres' caches, of which one is near, and all search clusters. For any thread. */
public final class DerivedStores implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DerivedStores.class);

    private final Map<String, DerivedStore> byName = new TreeMap<>();
    private final Map<String, RedisCache> caches = new TreeMap<>();
    private final @Nullable RedisCache localCache;

    /** Creates the copies; opens no connection yet. */
    public DerivedStores(MemberSettings settings) {
        settings.stores()
                .caches()
                .forEach((centre, cache) -> caches.put(MemberSettings.cacheName(centre), new RedisCache(cache)));
        byName.putAll(caches);
        MemberSettings.Search search = settings.stores().search();
        if (search != null) {
            search.clusters()
                    .forEach((name, cluster) ->
                            byName.put(MemberSettings.clusterName(name), new SearchCluster(search.index(), cluster)));
        }
        localCache = caches.get(MemberSettings.cacheName(settings.stores().centre()));
    }

    /** All copies, by the names that people see. */
    public Map<String, DerivedStore> all() {
        return Collections.unmodifiableMap(byName);
    }

    /** The copies that are caches. */
    public Map<String, RedisCache> caches() {
        return Collections.unmodifiableMap(caches);
    }

    /** The near cache's entry for a member; null if the cache has none, or gives no answer. */
    public @Nullable MemberDocument getLocal(String member) {
        try {
            return localCache == null ? null : localCache.get(member);
        } catch (DerivedStoreException e) {
            LOG.debug("member {} is read from its shard", member, e);
            return null;
        }
    }

    /** Puts these members into the near cache, if it answers. */
    public void fillLocal(List<MemberDocument> members) {
        if (localCache != null) {
            offer(localCache, members);
        }
    }

    /** Puts members into the outlet at once, if it answers. A caller that must be sure checks again later. */
    public static void offer(ChangeSink sink, Collection<MemberDocument> members) {
        try {
            sink.put(members);
        } catch (DerivedStoreException e) {
            LOG.debug("{} members are kept later", members.size(), e);
        }
    }

    @Override
    public void close() {
        byName.values().forEach(DerivedStore::close);
    }
}
