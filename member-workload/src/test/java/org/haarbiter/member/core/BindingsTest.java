package org.haarbiter.member.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Decision;
import org.haarbiter.member.core.Bindings.Owner;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Bindings.TokenState;
import org.haarbiter.member.core.Bindings.UnbindResponse;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Explores all interleavings of requests for one account and a recovery process, each of which may crash at any step.
 * It runs the real {@link Bindings}: each request is replayed with its recorded results and then takes one more step.
 */
class BindingsTest {
    private static final Account ACCOUNT = new Account("wechat", "anna");

    private record StoredResult(boolean bind, BindResponse response) {}

    /** The response that a client received. */
    private record Reply(long member, String token, boolean bind, BindResponse response) {}

    /** The account's state on the shards. */
    private record ShardState(
            @Nullable Owner owner,
            long reservations,
            Map<Long, String> bound,
            Map<String, StoredResult> results,
            Map<String, Long> pendingReleases) {
        static final ShardState EMPTY = new ShardState(null, 0, Map.of(), Map.of(), Map.of());

        ShardState with(@Nullable Owner next) {
            return new ShardState(
                    next, next == null ? reservations : next.reservation(), bound, results, pendingReleases);
        }

        ShardState pendingReleases(String token, @Nullable Long member) {
            return new ShardState(owner, reservations, bound, results, put(pendingReleases, token, member));
        }

        ShardState withBinding(long member, @Nullable String token) {
            return new ShardState(owner, reservations, put(bound, member, token), results, pendingReleases);
        }

        ShardState withResult(String token, StoredResult result) {
            return new ShardState(owner, reservations, bound, put(results, token, result), pendingReleases);
        }

        private static <K, V> Map<K, V> put(Map<K, V> map, K key, @Nullable V value) {
            Map<K, V> updated = new TreeMap<>(map);
            updated.compute(key, (_, previous) -> value);
            return updated;
        }
    }

    /** One request or recovery process: its results so far, and its outcome. */
    private record Progress(
            List<Object> responses, @Nullable Object result) {}

    private record State(ShardState shards, List<Progress> requests) {}

    private interface Request {
        Object run(Bindings bindings) throws ShardException;
    }

    /** Thrown after the single new step. */
    private static final class YieldException extends RuntimeException {
        private static final long serialVersionUID = 1;

        YieldException() {
            super(null, null, false, false);
        }
    }

    /** Tokens are scoped to the member. */
    private static String tokenKey(long member, String token) {
        return member + ":" + token;
    }

    private static String token(String tokenKey) {
        return tokenKey.substring(tokenKey.indexOf(':') + 1);
    }

    private static final Object NO_OWNER = "no owner";

    /** Replays the recorded results, performs one new step on the shards, and then aborts the run. */
    private static final class SingleStepShards implements Bindings.Steps {
        private final List<Object> recorded;
        private ShardState shards;
        private int position;
        private @Nullable Object newResponse;

        SingleStepShards(List<Object> recorded, ShardState shards) {
            this.recorded = recorded;
            this.shards = shards;
        }

        private interface Step {
            Object take();
        }

        private Object next(Step step) {
            if (position < recorded.size()) {
                return recorded.get(position++);
            }
            if (newResponse != null) {
                throw new YieldException();
            }
            Object response = step.take();
            newResponse = response;
            return response;
        }

        @Override
        public Owner reserve(Account account, long member, String token) {
            return (Owner) next(() -> {
                Owner owner = shards.owner() == null
                        ? new Owner(member, token, shards.reservations() + 1, false)
                        : shards.owner();
                shards = shards.with(owner);
                return owner;
            });
        }

        @Override
        public @Nullable Owner owner(Account account) {
            Object owner = next(() -> shards.owner() == null ? NO_OWNER : shards.owner());
            return owner.equals(NO_OWNER) ? null : (Owner) owner;
        }

        @Override
        public void confirm(Account account, Owner owner) {
            Object _ = next(() -> {
                if (owner.equals(shards.owner())) {
                    shards = shards.with(new Owner(owner.member(), owner.token(), owner.reservation(), true));
                }
                return "owned";
            });
        }

        @Override
        public void release(Account account, long member, String token) {
            Object _ = next(() -> {
                Owner owner = shards.owner();
                if (owner != null && owner.member() == member && owner.token().equals(token)) {
                    shards = shards.with(null);
                }
                return "released";
            });
        }

        private BindResponse storeResult(long member, String token, boolean bind, Result proposed) {
            StoredResult stored = shards.results()
                    .getOrDefault(tokenKey(member, token), new StoredResult(bind, new BindResponse(proposed, 1)));
            shards = shards.withResult(tokenKey(member, token), stored);
            return stored.bind() == bind ? stored.response() : new BindResponse(Result.KEY_REUSED, 0);
        }

        @Override
        public Decision bind(long member, Account account, String token) {
            return (Decision) next(() -> {
                if (!shards.results().containsKey(tokenKey(member, token))
                        && !shards.bound().containsKey(member)) {
                    shards = shards.withBinding(member, token);
                }
                return new Decision(
                        storeResult(member, token, true, Result.BOUND),
                        token.equals(shards.bound().get(member)));
            });
        }

        @Override
        public BindResponse decideWithoutReservation(long member, Account account, String token) {
            return (BindResponse) next(() ->
                    storeResult(member, token, true, shards.bound().containsKey(member) ? Result.BOUND : Result.HELD));
        }

        @Override
        public UnbindResponse unbind(long member, Account account, String key) {
            return (UnbindResponse) next(() -> {
                String token = shards.bound().get(member);
                if (token != null && !shards.results().containsKey(tokenKey(member, key))) {
                    shards = shards.withBinding(member, null).pendingReleases(tokenKey(member, token), member);
                }
                return new UnbindResponse(
                        storeResult(member, key, false, Result.FREE),
                        shards.pendingReleases().entrySet().stream()
                                .filter(entry -> entry.getValue() == member)
                                .map(entry -> token(entry.getKey()))
                                .findFirst()
                                .orElse(null));
            });
        }

        @Override
        public void markReleased(long member, Account account, String token) {
            Object _ = next(() -> {
                shards = shards.pendingReleases(tokenKey(member, token), null);
                return "marked released";
            });
        }

        @Override
        public TokenState resolveToken(long member, Account account, String token) {
            return (TokenState) next(() -> {
                BindResponse _ = storeResult(member, token, true, Result.VOID);
                return token.equals(shards.bound().get(member)) ? TokenState.BOUND : TokenState.USED;
            });
        }
    }

    private static Bindings newBindings(SingleStepShards steps) {
        return new Bindings(steps, (account, e) -> {
            throw new IllegalStateException(e);
        });
    }

    private static State step(State state, int index, Request request) throws ShardException {
        Progress before = state.requests().get(index);
        SingleStepShards steps = new SingleStepShards(before.responses(), state.shards());
        Object result = null;
        try {
            result = request.run(newBindings(steps));
        } catch (YieldException e) {
            // The request has more steps.
        }
        List<Object> responses = new ArrayList<>(before.responses());
        if (steps.newResponse != null) {
            responses.add(steps.newResponse);
        }
        List<Progress> requests = new ArrayList<>(state.requests());
        requests.set(index, new Progress(List.copyOf(responses), result));
        return new State(steps.shards, List.copyOf(requests));
    }

    /**
     * The state after all requests have crashed and the service has completed the pending operations that it can find.
     */
    private static ShardState settleAll(ShardState shards) throws ShardException {
        ShardState current = shards;
        if (current.owner() != null && !current.owner().settled()) {
            current = run(current, BindingsTest::settle);
        }
        for (Map.Entry<String, Long> entry : shards.pendingReleases().entrySet()) {
            current = run(current, bindings -> {
                bindings.releaseAccount(entry.getValue(), ACCOUNT, token(entry.getKey()));
                return "free";
            });
        }
        return current;
    }

    private static ShardState run(ShardState shards, Request request) throws ShardException {
        State state = new State(shards, List.of(new Progress(List.of(), null)));
        while (state.requests().get(0).result() == null) {
            state = step(state, 0, request);
        }
        return state.shards();
    }

    private static int explore(List<Request> requests) throws ShardException {
        State start = new State(
                ShardState.EMPTY,
                requests.stream().map(request -> new Progress(List.of(), null)).toList());
        Set<State> seen = new HashSet<>(Set.of(start));
        Deque<State> queue = new ArrayDeque<>(seen);
        while (!queue.isEmpty()) {
            State state = queue.poll();
            assertThat(state.shards().bound())
                    .as("members of one account, %s", state)
                    .hasSizeLessThan(2);
            assertStableResults(state);
            ShardState finalState = settleAll(state.shards());
            assertThat(
                            finalState.owner() == null
                                    ? Set.of()
                                    : Set.of(finalState.owner().member()))
                    .as("owner and binding agree after all requests crash, %s", state)
                    .isEqualTo(finalState.bound().keySet());
            for (int i = 0; i < requests.size(); i++) {
                if (state.requests().get(i).result() == null) {
                    State next = step(state, i, requests.get(i));
                    if (seen.add(next)) {
                        queue.add(next);
                    }
                }
            }
        }
        return seen.size();
    }

    /** Duplicates get the same response, and of two different requests with one token exactly one is an error. */
    private static void assertStableResults(State state) {
        Map<String, Reply> firstReplies = new HashMap<>();
        for (Progress request : state.requests()) {
            if (request.result() instanceof Reply reply) {
                Reply first = firstReplies.computeIfAbsent(tokenKey(reply.member(), reply.token()), key -> reply);
                if (first.bind() == reply.bind()) {
                    assertThat(reply).as("duplicates, %s", state).isEqualTo(first);
                } else {
                    assertThat(List.of(
                                    first.response().result(), reply.response().result()))
                            .as("different requests, %s", state)
                            .containsOnlyOnce(Result.KEY_REUSED);
                }
            }
        }
    }

    private static Request bind(long member, String token) {
        return bindings -> new Reply(member, token, true, bindings.bind(member, ACCOUNT, token));
    }

    private static Request unbind(long member, String token) {
        return bindings -> new Reply(member, token, false, bindings.unbind(member, ACCOUNT, token));
    }

    private static Object settle(Bindings bindings) throws ShardException {
        bindings.settle(ACCOUNT);
        return "settled";
    }

    @Test
    void accountHasOneMemberUnderAllInterleavingsAndCrashes() throws Exception {
        int states = explore(List.of(
                bindings -> bindings.bind(1, ACCOUNT, "a"),
                bindings -> bindings.bind(2, ACCOUNT, "b"),
                BindingsTest::settle));
        assertThat(states).isGreaterThan(100);
        states = explore(List.of(
                bindings -> List.of(bindings.bind(1, ACCOUNT, "a"), bindings.unbind(1, ACCOUNT, "x")),
                bindings -> bindings.bind(2, ACCOUNT, "b"),
                BindingsTest::settle));
        assertThat(states).isGreaterThan(200);
        // Another client unbinds the account concurrently, and retries.
        explore(List.of(
                bindings -> bindings.bind(1, ACCOUNT, "a"),
                bindings -> bindings.unbind(1, ACCOUNT, "x"),
                bindings -> List.of(bindings.unbind(1, ACCOUNT, "y"), bindings.bind(1, ACCOUNT, "b")),
                BindingsTest::settle));
    }

    @Test
    void duplicatesGetOneResultUnderAllInterleavings() throws Exception {
        explore(List.of(bind(1, "a"), bind(1, "a"), bind(2, "b"), BindingsTest::settle));
        // The account becomes free between the duplicates.
        explore(List.of(bind(1, "a"), bind(1, "a"), bind(2, "b"), unbind(2, "x")));
        // The binding is removed between the duplicates.
        explore(List.of(bind(1, "a"), bind(1, "a"), unbind(1, "x"), BindingsTest::settle));
        // The member binds the account with another token.
        explore(List.of(bind(1, "a"), bind(1, "a"), bind(1, "b"), unbind(1, "x")));
    }

    @Test
    void tokenOfAnotherRequestIsRejectedUnderAllInterleavings() throws Exception {
        explore(List.of(bind(1, "a"), unbind(1, "a"), bind(2, "b"), BindingsTest::settle));
    }

    /** A client retries after a lost response, while another client has bound the account again. */
    @Test
    void repeatedUnbindKeepsNewerBinding() throws Exception {
        ShardState shards = ShardState.EMPTY;
        for (Request request : List.<Request>of(
                bindings -> bindings.bind(1, ACCOUNT, "a"),
                bindings -> bindings.unbind(1, ACCOUNT, "x"),
                bindings -> bindings.bind(1, ACCOUNT, "b"),
                bindings -> bindings.unbind(1, ACCOUNT, "x"))) {
            shards = run(shards, request);
        }
        assertThat(shards.bound()).containsEntry(1L, "b");
        assertThat(run(shards, bindings -> bindings.unbind(1, ACCOUNT, "y")).bound())
                .isEmpty();
    }

    @Test
    void retriedRedundantBindDoesNotRebindAfterUnbind() throws Exception {
        ShardState shards = ShardState.EMPTY;
        for (Request request : List.<Request>of(
                bindings -> bindings.bind(1, ACCOUNT, "a"),
                bindings -> bindings.bind(1, ACCOUNT, "b"),
                bindings -> bindings.unbind(1, ACCOUNT, "x"),
                bindings -> bindings.bind(1, ACCOUNT, "b"))) {
            shards = run(shards, request);
        }
        assertThat(shards.bound()).isEmpty();
        assertThat(shards.owner()).isNull();
    }

    @Test
    void tokenSharedByTwoMembersBindsOnlyOne() throws Exception {
        explore(List.of(
                bindings -> bindings.bind(1, ACCOUNT, "a"),
                bindings -> bindings.bind(2, ACCOUNT, "a"),
                BindingsTest::settle));
        explore(List.of(
                bindings -> List.of(bindings.bind(1, ACCOUNT, "a"), bindings.unbind(1, ACCOUNT, "x")),
                bindings -> bindings.bind(2, ACCOUNT, "a"),
                bindings -> bindings.unbind(1, ACCOUNT, "x"),
                BindingsTest::settle));
    }

    @Test
    void uncontendedBindSucceeds() throws Exception {
        State state = new State(ShardState.EMPTY, List.of(new Progress(List.of(), null)));
        while (state.requests().get(0).result() == null) {
            state = step(state, 0, bindings -> bindings.bind(1, ACCOUNT, "a"));
        }
        assertThat(state.requests().get(0).result()).isEqualTo(new BindResponse(Result.BOUND, 1));
        assertThat(state.shards().owner()).isEqualTo(new Owner(1, "a", 1, true));
    }
}
