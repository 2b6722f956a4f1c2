package org.haarbiter.member.migration.core;

import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Decision;
import org.haarbiter.member.core.Bindings.Owner;
import org.haarbiter.member.core.Bindings.TokenState;
import org.haarbiter.member.core.Bindings.UnbindResponse;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.MemberWriter;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.InterleavingSearch.Task;
import org.jspecify.annotations.Nullable;

/**
 * Both databases in memory, with members 1 and 2 and one account, each in a shard of its own. One step is one
 * transaction. The shipped {@link MigrationProtocol}, {@link MigrationState}, {@link AccountClaim},
 * {@link LegacyMember} and {@link Bindings} run on top; {@code MemberMigrationStepsIT} checks the SQL that this class
 * stands in for.
 */
final class MigrationModel {
    /** The shipped protocol, or one that lacks a safeguard. */
    enum Variant {
        SHIPPED,
        /** The authority passes without a hold. */
        NO_HOLD,
        /** The hold covers only the bucket of member 1. */
        HOLD_PER_BUCKET,
        /** Instances are trusted to obey the hold, although one may be frozen in the middle of a request. */
        NO_LEGACY_FENCE,
        /** The same for a rollback. */
        NO_SHARD_FENCE,
        /** Only requests are fenced, not mirror writes. */
        UNFENCED_MIRROR,
        /** Only a failed second write is logged, so that of a killed instance is not. */
        NO_TRANSACTIONAL_LOG,
        /** The copy overwrites a member whatever its version. */
        NO_VERSION_CHECK,
        /** The last mirror write sets an account's owner. */
        NO_CLAIMS,
        /** Claims from before a rollback still count. */
        CLAIMS_WITHOUT_TERM,
        /** Members are mirrored, but the results of requests are not. */
        NO_RESULTS,
        /** The cleanup of an abandoned reservation also settles the mirrored owner that has replaced it. */
        CLEANUP_OF_ANY_OWNER,
        /** All instances are trusted to notice that a completed migration is rolled back. */
        NO_DIRECT_FENCE,
        /** The reverse copy takes the newer members, but not the stored results. */
        NO_REVERSE_RESULTS
    }

    private static final Account ACCOUNT = new Account("wechat", "anna");
    private static final List<Long> MEMBERS = List.of(1L, 2L);
    private static final String LEGACY = "legacy";
    private static final String SHARDS = "shards";
    private static final String OWNER = "owner";
    private static final String STATE = "state";

    /** The prefix of a member as the last committed request left it, in either database. */
    private static final String DECIDED = "decided";

    /**
     * The epoch of a request that knows of no migration in progress. It is neither logged nor checked against epochs.
     */
    private static final long DIRECT = -1;

    final InterleavingSearch search = new InterleavingSearch(MigrationModel::findViolation);
    private final Variant variant;
    private final Database legacy = new Database(LEGACY);
    private final Database shards = new Database(SHARDS);
    private final MigrationProtocol protocol = new MigrationProtocol(legacy, shards, this::append);

    MigrationModel(Variant variant) {
        this.variant = variant;
    }

    /**
     * The world at the start of a phase that {@code next} reaches; at 100 % for shifted reads. Member 1 may have the
     * account.
     */
    static Map<String, Object> world(MigrationPhase phase, boolean bound) {
        MigrationState state = MigrationState.INITIAL;
        while (state.phase() != phase || (phase == MigrationPhase.SHIFT_READS && state.readPercent() < 100)) {
            state = state.next();
        }
        Map<String, Object> world = new HashMap<>(Map.of(STATE, state));
        boolean copied = phase.compareTo(MigrationPhase.COPY) > 0;
        for (long id : MEMBERS) {
            for (String place : copied ? List.of(DECIDED, LEGACY, SHARDS) : List.of(DECIDED, LEGACY)) {
                world.put(place + id, new LegacyMember(id, 1, bound && id == 1 ? List.of(ACCOUNT) : List.of()));
            }
        }
        if (copied && bound) {
            String token = MigrationState.INITIAL.bindingToken();
            world.put("token1", token);
            world.put(OWNER, new Owner(1, token, 0, true));
            world.put("claims0", List.of(new AccountClaim(ACCOUNT, 1, 1, true)));
        }
        return world;
    }

    private static String findViolation(Map<String, Object> world) {
        if (member(world, DECIDED, 1).accounts().contains(ACCOUNT)
                && member(world, DECIDED, 2).accounts().contains(ACCOUNT)) {
            return "the account has two members";
        }
        String authority = state(world).phase().legacyDecides() ? LEGACY : SHARDS;
        Owner owner = (Owner) world.get(OWNER);
        for (long id : MEMBERS) {
            LegacyMember member = member(world, authority, id);
            if (!member.equals(member(world, DECIDED, id))) {
                return "a committed write is lost";
            }
            boolean owns = owner != null && owner.member() == id;
            boolean consistent = member.accounts().isEmpty()
                    ? owner == null || !owns || !owner.settled() || world.containsKey("release" + id + owner.token())
                    : owner != null && owns && owner.token().equals(world.get("token" + id));
            if (authority.equals(SHARDS) && !consistent) {
                return "the owner row is wrong";
            }
        }
        return world.containsKey("unstable") ? "a key has two results" : "";
    }

    static MigrationState state(Map<String, Object> world) {
        return get(world, STATE, MigrationState.INITIAL);
    }

    static boolean hasAccount(Map<String, Object> world, long id) {
        return !member(world, DECIDED, id).accounts().isEmpty();
    }

    private static LegacyMember member(Map<String, Object> world, String place, long id) {
        return get(world, place + id, new LegacyMember(id, 0, List.of()));
    }

    @SuppressWarnings("unchecked")
    private static <T> T get(Map<String, Object> world, String key, T absent) {
        return (T) world.getOrDefault(key, absent);
    }

    private void write(String label, Consumer<Map<String, Object>> change) {
        search.step(label, world -> {
            change.accept(world);
            return true;
        });
    }

    private MigrationState readState() {
        return search.step("read the state", MigrationModel::state);
    }

    private boolean append(MigrationState state, String reason) {
        return search.step(
                reason + " " + state.phase(),
                world -> state(world).epoch() + 1 == state.epoch() && world.put(STATE, state) != null);
    }

    /** An instance decides a request. Its key names the request, so a second such task is a retry. */
    Task request(boolean bind, long member) {
        return request(bind, member, () -> protocol.writer(readState()));
    }

    /** The same on an instance that has no migration section, or last saw the phase complete. */
    Task directRequest(boolean bind, long member) {
        return request(bind, member, () -> shards.writer(DIRECT));
    }

    private Task request(boolean bind, long member, Supplier<@Nullable MemberWriter> source) {
        return () -> {
            MemberWriter writer = source.get();
            if (writer != null) {
                Object _ = bind
                        ? writer.bind(member, ACCOUNT, "bind" + member)
                        : writer.unbind(member, ACCOUNT, "unbind" + member);
            }
        };
    }

    /** An instance mirrors the first entry of the change log. */
    Task mirror() {
        return () -> {
            MigrationState state = readState();
            List<LoggedRequest> page = new Database(state.phase().legacyDecides() ? LEGACY : SHARDS).pending(null);
            if (!page.isEmpty()) {
                protocol.mirror(state, page);
            }
        };
    }

    /** An instance's periodic cleanup, which knows nothing of the migration, finds a reservation and settles it. */
    Task cleanUp() {
        return () -> {
            ShardSteps steps = new ShardSteps(0);
            Owner listed = steps.owner(ACCOUNT);
            if (listed == null || listed.settled()) {
                return;
            }
            Bindings bindings = new Bindings(steps, (account, e) -> {});
            if (variant == Variant.CLEANUP_OF_ANY_OWNER) {
                bindings.settle(ACCOUNT);
            } else {
                bindings.settleReservation(ACCOUNT);
            }
        };
    }

    Task copy(long member) {
        return () -> {
            MigrationState state = readState();
            if (state.phase() == MigrationPhase.COPY) {
                protocol.copy(state, legacy.read(List.of(member)));
            }
        };
    }

    Task copyBack() {
        return () -> {
            MigrationState state = readState();
            shards.fenceDirectWrites(state.epoch());
            for (long id : MEMBERS) {
                int _ = protocol.copyBack(state, id - 1, id, legacy.read(List.of(id)));
            }
        };
    }

    /** A command takes one step, without waiting for any instance. */
    Task advance(UnaryOperator<MigrationState> step) {
        return () -> {
            MigrationState state = readState();
            MigrationState target = step.apply(state);
            if (variant == Variant.NO_HOLD && state.phase().isHold()) {
                append(target, "skip to");
            } else {
                protocol.advance(state, target, "enter");
            }
        };
    }

    private final class Database implements MigrationDatabase.Sharded {
        private final String name;

        Database(String name) {
            this.name = name;
        }

        /** The legacy database has one fence; the shards have one each, and number 0 has the account. */
        @Override
        public void fence(long epoch) {
            for (long shard : name.equals(LEGACY) ? List.of(0L) : List.of(0L, 1L, 2L)) {
                String key = name + "-fence" + shard;
                write("raise " + key, world -> world.put(key, Math.max(epoch, get(world, key, 0L))));
            }
        }

        @Override
        public void reopen(long epoch) {
            fence(epoch);
        }

        @Override
        public void fenceDirectWrites(long epoch) {
            for (long id : MEMBERS) {
                write("fence direct writes of " + id, world -> world.put("direct-fence" + id, true));
            }
        }

        @Override
        public List<Long> memberIds(long after, long last, int limit) {
            return MEMBERS.stream().filter(id -> id > after && id <= last).toList();
        }

        /** The range has one member. */
        @Override
        public void logAgain(long epoch, long after, long id, List<Long> members) {
            write("log again for " + id, world -> {
                checkFence(world, id, epoch, false);
                for (String key : List.of("bind" + id, "unbind" + id)) {
                    if (variant != Variant.NO_REVERSE_RESULTS
                            && world.get(name + "-result-" + key) instanceof BindResponse response) {
                        log(world, id, key, response);
                    }
                }
                if (members.contains(id)) {
                    LoggedRequest creation = LoggedRequest.creation(id, String.valueOf(id));
                    world.put(name + "-log-" + creation.key(), creation);
                }
            });
        }

        private void log(Map<String, Object> world, long id, String key, BindResponse response) {
            world.put(
                    name + "-log-" + key,
                    new LoggedRequest(id, key, (key.startsWith("bind") ? "bind " : "unbind ") + ACCOUNT, response));
        }

        private void checkFence(Map<String, Object> world, long shard, long epoch, boolean request) {
            boolean skipped = switch (variant) {
                case HOLD_PER_BUCKET -> request && shard == 2;
                case NO_LEGACY_FENCE -> request && name.equals(LEGACY);
                case NO_SHARD_FENCE -> request && name.equals(SHARDS);
                case UNFENCED_MIRROR -> !request;
                case NO_DIRECT_FENCE -> epoch == DIRECT;
                default -> false;
            };
            boolean fenced = epoch == DIRECT
                    ? world.containsKey("direct-fence" + shard)
                    : get(world, name + "-fence" + (name.equals(LEGACY) ? 0 : shard), 0L) > epoch;
            if (fenced && !skipped) {
                throw new StaleEpochException(name, epoch);
            }
        }

        @Override
        public List<MemberProfile> read(Collection<Long> ids) {
            return search.step(
                    "read " + name + ids,
                    world -> ids.stream()
                            .filter(id -> world.containsKey(name + id))
                            .map(id -> member(world, name, id).storable())
                            .toList());
        }

        /** Pages have one entry, so every transaction below involves one shard. */
        @Override
        public List<LoggedRequest> pending(@Nullable LoggedRequest after) {
            String prefix = name + "-log-";
            return search.step(
                    "read the log of " + name,
                    world -> world.keySet().stream()
                            .filter(key -> key.startsWith(prefix)
                                    && (after == null || key.compareTo(prefix + after.key()) > 0))
                            .sorted()
                            .limit(1)
                            .map(key -> (LoggedRequest) world.get(key))
                            .toList());
        }

        @Override
        public void acknowledge(List<LoggedRequest> requests) {
            write("acknowledge", world -> requests.forEach(request -> world.remove(name + "-log-" + request.key())));
        }

        @Override
        public List<LoggedRequest> store(
                MigrationState state, List<MemberProfile> members, List<LoggedRequest> requests) {
            MemberProfile member = members.get(0);
            long id = member.id();
            write("store in " + name + ": " + member, world -> {
                checkFence(world, id, state.epoch(), false);
                if (member(world, name, id).version() < member.version() || variant == Variant.NO_VERSION_CHECK) {
                    world.put(name + id, new LegacyMember(id, member.version(), member.accounts()));
                }
                if (name.equals(SHARDS)) {
                    world.compute(
                            "token" + id,
                            (key, old) -> member(world, name, id).accounts().isEmpty() ? null : state.bindingToken());
                }
                if (variant != Variant.NO_RESULTS) {
                    requests.forEach(request -> world.put(name + "-result-" + request.key(), request.response()));
                }
            });
            return requests;
        }

        @Override
        public void storeClaims(MigrationState state, List<AccountClaim> claims) {
            if (claims.isEmpty()) {
                return;
            }
            String key = "claims" + (variant == Variant.CLAIMS_WITHOUT_TERM ? 0 : state.term());
            write("store " + claims, world -> {
                checkFence(world, 0, state.epoch(), false);
                List<AccountClaim> merged =
                        variant == Variant.NO_CLAIMS ? claims : AccountClaim.merge(get(world, key, List.of()), claims);
                world.put(
                        key,
                        merged.stream()
                                .sorted(Comparator.comparingLong(AccountClaim::member))
                                .toList());
                Long owner = AccountClaim.owner(merged);
                if (owner != null) {
                    world.put(OWNER, new Owner(owner, state.bindingToken(), 0, true));
                } else if (world.get(OWNER) instanceof Owner old
                        && merged.stream().anyMatch(claim -> claim.member() == old.member())) {
                    world.remove(OWNER);
                }
            });
        }

        /** The transaction that decides a request, or returns its stored result. */
        BindResponse decide(Map<String, Object> world, long epoch, long id, String key, boolean held) {
            checkFence(world, id, epoch, true);
            boolean bind = key.startsWith("bind");
            BindResponse response = (BindResponse) world.get(name + "-result-" + key);
            if (response == null) {
                LegacyMember member = member(world, name, id);
                response = bind ? member.decideBind(ACCOUNT, held) : member.decideUnbind(ACCOUNT);
                if (response.version() > member.version()) {
                    LegacyMember changed = bind ? member.with(ACCOUNT) : member.without(ACCOUNT);
                    world.put(name + id, changed);
                    world.put(DECIDED + id, changed);
                    if (name.equals(SHARDS) && bind) {
                        world.put("token" + id, key);
                    } else if (name.equals(SHARDS)) {
                        world.put("release" + id + world.remove("token" + id), true);
                    }
                }
                world.put(name + "-result-" + key, response);
                if (variant != Variant.NO_TRANSACTIONAL_LOG && epoch != DIRECT) {
                    log(world, id, key, response);
                }
            }
            Object first = world.putIfAbsent("response-" + key, response);
            if (first != null && !first.equals(response)) {
                world.put("unstable", true);
            }
            return response;
        }

        @Override
        public MemberWriter writer(long epoch) {
            Bindings bindings = new Bindings(new ShardSteps(epoch), (account, e) -> {});
            return new MemberWriter() {
                @Override
                public long create(long member, String token) {
                    throw new UnsupportedOperationException("the model has two members");
                }

                @Override
                public BindResponse bind(long id, Account account, String key) throws ShardException {
                    return name.equals(SHARDS) ? bindings.bind(id, account, key) : decideInLegacy(id, key);
                }

                @Override
                public BindResponse unbind(long id, Account account, String key) throws ShardException {
                    return name.equals(SHARDS) ? bindings.unbind(id, account, key) : decideInLegacy(id, key);
                }

                private BindResponse decideInLegacy(long id, String key) {
                    return search.step(
                            key + " in legacy",
                            world -> decide(
                                    world,
                                    epoch,
                                    id,
                                    key,
                                    !member(world, name, 3 - id).accounts().isEmpty()));
                }
            };
        }
    }

    /** As in the shards, only the steps in the member's shard are fenced. */
    private final class ShardSteps implements Bindings.Steps {
        private final long epoch;

        ShardSteps(long epoch) {
            this.epoch = epoch;
        }

        @Override
        public Owner reserve(Account account, long id, String key) {
            return search.step("reserve for " + id, world -> {
                // A reservation that follows the key's result is a different one from that before it.
                long reservation = 2 * epoch + (world.containsKey("response-" + key) ? 1 : 0);
                return (Owner) world.computeIfAbsent(OWNER, absent -> new Owner(id, key, reservation, false));
            });
        }

        @Override
        public void confirm(Account account, Owner owner) {
            Owner settled = new Owner(owner.member(), owner.token(), owner.reservation(), true);
            write("confirm", world -> world.replace(OWNER, owner, settled));
        }

        @Override
        public void release(Account account, long id, String token) {
            write("release", world -> {
                if (world.get(OWNER) instanceof Owner owner
                        && owner.member() == id
                        && owner.token().equals(token)) {
                    world.remove(OWNER);
                }
            });
        }

        @Override
        public Decision bind(long id, Account account, String key) {
            return search.step(
                    key + " in shards",
                    world -> new Decision(
                            shards.decide(world, epoch, id, key, false), key.equals(world.get("token" + id))));
        }

        @Override
        public BindResponse decideWithoutReservation(long id, Account account, String key) {
            return search.step(key + " without a reservation", world -> shards.decide(world, epoch, id, key, true));
        }

        @Override
        public UnbindResponse unbind(long id, Account account, String key) {
            return search.step(key + " in shards", world -> {
                String token = (String) world.get("token" + id);
                BindResponse response = shards.decide(world, epoch, id, key, false);
                return new UnbindResponse(response, world.containsKey("token" + id) ? null : token);
            });
        }

        @Override
        public void markReleased(long id, Account account, String token) {
            write("mark as released", world -> world.remove("release" + id + token));
        }

        @Override
        public @Nullable Owner owner(Account account) {
            return search.step("read the owner", world -> Optional.ofNullable((Owner) world.get(OWNER)))
                    .orElse(null);
        }

        @Override
        public TokenState resolveToken(long id, Account account, String token) {
            return search.step("resolve " + token, world -> {
                if (token.equals(world.get("token" + id))) {
                    return TokenState.BOUND;
                }
                world.putIfAbsent(SHARDS + "-result-" + token, new BindResponse(Bindings.Result.VOID, 0));
                return TokenState.USED;
            });
        }
    }
}
