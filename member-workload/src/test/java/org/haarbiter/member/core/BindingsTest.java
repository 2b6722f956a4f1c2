package org.haarbiter.member.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.haarbiter.member.core.Bindings.Answer;
import org.haarbiter.member.core.Bindings.Outcome;
import org.haarbiter.member.core.Bindings.Owner;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Bindings.Unbound;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * All interleavings of requests for one account, each of which may die at each step, with somebody who settles. The real {@link Bindings} runs:
 * each request is played again from its beginning with the answers that it had, then makes one step more.
 */
class BindingsTest {
    private static final Account ACCOUNT = new Account("wechat", "anna");

    /** What the shards hold of the account. */
    private record Shards(
            @Nullable Owner owner, Map<Long, String> bound, Map<String, Outcome> tokens, Map<String, Long> givenUp) {
        static final Shards EMPTY = new Shards(null, Map.of(), Map.of(), Map.of());

        Shards with(@Nullable Owner next) {
            return new Shards(next, bound, tokens, givenUp);
        }

        Shards givenUp(String token, @Nullable Long member) {
            TreeMap<String, Long> all = new TreeMap<>(givenUp);
            if (member == null) {
                all.remove(token);
            } else {
                all.put(token, member);
            }
            return new Shards(owner, bound, tokens, Map.copyOf(all));
        }

        Shards with(Map<Long, String> nextBound, String token, Outcome outcome) {
            TreeMap<String, Outcome> all = new TreeMap<>(tokens);
            all.put(token, outcome);
            return new Shards(owner, nextBound, Map.copyOf(all), givenUp);
        }
    }

    /** One request, or one who settles: what it was answered so far, and its end. */
    private record Progress(List<Object> answers, @Nullable Object end) {}

    private record State(Shards shards, List<Progress> all) {}

    private interface Request {
        Object run(Bindings bindings) throws ShardException;
    }

    /** Has done its one step. */
    private static final class Pause extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    /** Each member has a shard of his own, which knows nothing of the tokens in others. */
    private static String used(long member, String token) {
        return member + ":" + token;
    }

    private static String token(String used) {
        return used.substring(used.indexOf(':') + 1);
    }

    private static final Object NOBODY = "nobody";

    /** Answers what is known, takes one step on the shards, and ends the run there. */
    private static final class OneStep implements Bindings.Steps {
        private final List<Object> known;
        private Shards shards;
        private int at;
        private @Nullable Object fresh;

        OneStep(List<Object> known, Shards shards) {
            this.known = known;
            this.shards = shards;
        }

        private interface Step {
            Object take();
        }

        private Object next(Step step) {
            if (at < known.size()) {
                return known.get(at++);
            }
            if (fresh != null) {
                throw new Pause();
            }
            Object answer = step.take();
            fresh = answer;
            return answer;
        }

        @Override
        public Owner reserve(Account account, long member, String token) {
            return (Owner) next(() -> {
                Owner owner = shards.owner() == null ? new Owner(member, token, false) : shards.owner();
                shards = shards.with(owner);
                return owner;
            });
        }

        @Override
        public @Nullable Owner owner(Account account) {
            Object owner = next(() -> shards.owner() == null ? NOBODY : shards.owner());
            return owner.equals(NOBODY) ? null : (Owner) owner;
        }

        @Override
        public void own(Account account, long member, String token) {
            Object unused = next(() -> {
                Owner owner = shards.owner();
                if (owner != null && owner.member() == member && owner.token().equals(token)) {
                    shards = shards.with(new Owner(owner.member(), token, true));
                }
                return "owned";
            });
        }

        @Override
        public void release(Account account, long member, String token) {
            Object unused = next(() -> {
                Owner owner = shards.owner();
                if (owner != null && owner.member() == member && owner.token().equals(token)) {
                    shards = shards.with(null);
                }
                return "released";
            });
        }

        @Override
        public Answer bind(long member, Account account, String token) {
            return (Answer) next(() -> {
                Outcome before = shards.tokens().get(used(member, token));
                if (before != null) {
                    return new Answer(before == Outcome.BOUND ? Result.BOUND : Result.VOID, 0);
                }
                if (shards.bound().containsKey(member)) {
                    return new Answer(Result.PLATFORM_TAKEN, 0);
                }
                TreeMap<Long, String> bound = new TreeMap<>(shards.bound());
                bound.put(member, token);
                shards = shards.with(Map.copyOf(bound), used(member, token), Outcome.BOUND);
                return new Answer(Result.BOUND, 1);
            });
        }

        @Override
        public Unbound unbind(long member, Account account, String key) {
            return (Unbound) next(() -> {
                String token = shards.bound().get(member);
                boolean first = !shards.tokens().containsKey(used(member, key));
                if (first) {
                    shards = shards.with(shards.bound(), used(member, key), Outcome.OVER);
                }
                if (first && token != null) {
                    TreeMap<Long, String> bound = new TreeMap<>(shards.bound());
                    bound.remove(member);
                    shards = shards.with(Map.copyOf(bound), used(member, token), Outcome.OVER)
                            .givenUp(used(member, token), member);
                }
                return new Unbound(
                        new Answer(Result.FREE, 1),
                        shards.givenUp().entrySet().stream()
                                .filter(left -> left.getValue() == member)
                                .map(left -> token(left.getKey()))
                                .findFirst()
                                .orElse(null));
            });
        }

        @Override
        public void heard(long member, Account account, String token) {
            Object unused = next(() -> {
                shards = shards.givenUp(used(member, token), null);
                return "heard";
            });
        }

        @Override
        public Outcome close(long member, Account account, String token) {
            return (Outcome) next(() -> {
                if (!shards.tokens().containsKey(used(member, token))) {
                    shards = shards.with(shards.bound(), used(member, token), Outcome.OVER);
                }
                return shards.tokens().getOrDefault(used(member, token), Outcome.OVER);
            });
        }

        @Override
        public Answer look(long member, Account account) {
            return (Answer) next(() -> new Answer(shards.bound().containsKey(member) ? Result.BOUND : Result.FREE, 0));
        }
    }

    private static Bindings over(OneStep steps) {
        return new Bindings(steps, (account, e) -> {
            throw new IllegalStateException(e);
        });
    }

    private static State step(State state, int which, Request request) throws ShardException {
        Progress before = state.all().get(which);
        OneStep steps = new OneStep(before.answers(), state.shards());
        Object end = null;
        try {
            end = request.run(over(steps));
        } catch (Pause e) {
            // It has more to do.
        }
        List<Object> answers = new ArrayList<>(before.answers());
        if (steps.fresh != null) {
            answers.add(steps.fresh);
        }
        List<Progress> all = new ArrayList<>(state.all());
        all.set(which, new Progress(List.copyOf(answers), end));
        return new State(steps.shards, List.copyOf(all));
    }

    /** What is left when everybody has died and the service has ended what they had begun: only that which it would look at. */
    private static Shards settled(Shards shards) throws ShardException {
        Shards now = shards;
        if (now.owner() != null && !now.owner().settled()) {
            now = run(now, BindingsTest::settle);
        }
        for (Map.Entry<String, Long> left : shards.givenUp().entrySet()) {
            now = run(now, bindings -> {
                bindings.free(left.getValue(), ACCOUNT, token(left.getKey()));
                return "free";
            });
        }
        return now;
    }

    private static Shards run(Shards shards, Request request) throws ShardException {
        State state = new State(shards, List.of(new Progress(List.of(), null)));
        while (state.all().get(0).end() == null) {
            state = step(state, 0, request);
        }
        return state.shards();
    }

    private static int explore(List<Request> requests) throws ShardException {
        State start = new State(
                Shards.EMPTY,
                requests.stream().map(request -> new Progress(List.of(), null)).toList());
        Set<State> seen = new HashSet<>(Set.of(start));
        Deque<State> left = new ArrayDeque<>(seen);
        while (!left.isEmpty()) {
            State state = left.poll();
            assertThat(state.shards().bound())
                    .as("members of one account, %s", state)
                    .hasSizeLessThan(2);
            Shards end = settled(state.shards());
            assertThat(end.owner() == null ? Set.of() : Set.of(end.owner().member()))
                    .as("its owner and its binding, once all have died, %s", state)
                    .isEqualTo(end.bound().keySet());
            for (int i = 0; i < requests.size(); i++) {
                if (state.all().get(i).end() == null) {
                    State next = step(state, i, requests.get(i));
                    if (seen.add(next)) {
                        left.add(next);
                    }
                }
            }
        }
        return seen.size();
    }

    private static Object settle(Bindings bindings) throws ShardException {
        bindings.settle(ACCOUNT);
        return "settled";
    }

    @Test
    void noAccountHasTwoMembersHoweverRequestsAndDeathsFall() throws Exception {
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
        // Somebody takes it away meanwhile, and asks again.
        explore(List.of(
                bindings -> bindings.bind(1, ACCOUNT, "a"),
                bindings -> bindings.unbind(1, ACCOUNT, "x"),
                bindings -> List.of(bindings.unbind(1, ACCOUNT, "y"), bindings.bind(1, ACCOUNT, "b")),
                BindingsTest::settle));
        // The client asks again with the same token while its first call is still under way.
        explore(List.of(
                bindings -> bindings.bind(1, ACCOUNT, "a"),
                bindings -> bindings.bind(1, ACCOUNT, "a"),
                bindings -> bindings.bind(2, ACCOUNT, "b"),
                BindingsTest::settle));
    }

    /** As by a client that never had the first answer, while somebody has bound the account again. */
    @Test
    void whoTakesAnAccountAwayTwiceTakesNothingNewer() throws Exception {
        Shards shards = Shards.EMPTY;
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
    void whoFoundTheAccountHisAlreadyBindsNothingWhenHisRequestComesAgain() throws Exception {
        Shards shards = Shards.EMPTY;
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
    void oneTokenForTwoMembersGivesTheAccountToOne() throws Exception {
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
    void whoAsksAloneGetsTheAccountAndMayAskAgain() throws Exception {
        State state = new State(Shards.EMPTY, List.of(new Progress(List.of(), null)));
        while (state.all().get(0).end() == null) {
            state = step(state, 0, bindings -> bindings.bind(1, ACCOUNT, "a"));
        }
        assertThat(state.all().get(0).end()).isEqualTo(new Answer(Result.BOUND, 1));
        assertThat(state.shards().owner()).isEqualTo(new Owner(1, "a", true));
    }
}
