package org.haarbiter.member.load;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the load generator's requests. Of ten writes, seven bind a new account, one competes with the preceding write
 * for its account, one unbinds, and one binds a freed account to another member. No pair of member and account is bound
 * twice, so that the checkers can attribute every result to one request. Thread-safe.
 */
final class BindingPlanner {
    private static final int PLATFORMS = 20;

    /** The number of recently written accounts that are looked up. A small set makes lookups hit the caches. */
    private static final int LOOKUP_ACCOUNTS = 64;

    /**
     * A request to bind or unbind.
     *
     * @param memberIndex the member's position in the list of members
     * @param rebind true if the account has been freed before
     */
    record Write(
            boolean bind, int memberIndex, long member, String platform, String account, String key, boolean rebind) {
        String accountPath() {
            return platform + "/" + account;
        }
    }

    private final String runId;
    private final List<Long> members;
    private final Random random;
    private final Queue<Write> bound = new ArrayDeque<>();
    private final Queue<Write> freed = new ArrayDeque<>();
    private final List<String> recentAccounts = new ArrayList<>();
    private @Nullable Write previous;
    private long count;

    /** Creates a planner for at least four members. */
    BindingPlanner(String runId, List<Long> members, Random random) {
        this.runId = runId;
        this.members = members;
        this.random = random;
    }

    synchronized Write nextWrite() {
        String key = runId + "-" + count;
        Write next;
        if (count % 10 == 9 && !bound.isEmpty()) {
            Write old = bound.remove();
            next = new Write(false, old.memberIndex(), old.member(), old.platform(), old.account(), key, false);
        } else if (count % 10 == 8 && previous != null) {
            next = bind(previous.memberIndex() + 1, previous.platform(), previous.account(), key, false);
        } else if (count % 10 == 4 && !freed.isEmpty()) {
            Write old = freed.remove();
            // Skip the neighbour, which may have competed for this account.
            next = bind(old.memberIndex() + 2, old.platform(), old.account(), key, true);
        } else {
            next = bind(random.nextInt(members.size()), "p" + random.nextInt(PLATFORMS), "a-" + key, key, false);
        }
        count++;
        previous = next;
        return next;
    }

    private Write bind(int position, String platform, String account, String key, boolean rebind) {
        int index = position % members.size();
        return new Write(true, index, members.get(index), platform, account, key, rebind);
    }

    synchronized void onAcknowledged(Write write) {
        recentAccounts.add(write.accountPath());
        if (recentAccounts.size() > LOOKUP_ACCOUNTS) {
            recentAccounts.remove(0);
        }
        if (!write.bind()) {
            freed.add(write);
        } else if (!write.rebind()) {
            bound.add(write);
            // Unbind recent accounts, which lookups have just put into the caches.
            if (bound.size() > LOOKUP_ACCOUNTS / 2) {
                bound.remove();
            }
        }
    }

    synchronized long memberToRead() {
        return members.get(random.nextInt(members.size()));
    }

    /** Returns {@code PLATFORM/ACCOUNT}. One lookup in ten races with the latest write, which must exist. */
    synchronized String accountToLookUp() {
        return recentAccounts.isEmpty() || random.nextInt(10) == 0
                ? Objects.requireNonNull(previous).accountPath()
                : recentAccounts.get(random.nextInt(recentAccounts.size()));
    }
}
