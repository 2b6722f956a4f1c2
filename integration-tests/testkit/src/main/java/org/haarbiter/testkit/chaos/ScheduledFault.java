package org.haarbiter.testkit.chaos;

import java.io.Closeable;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.testkit.cluster.EnumNames;

/**
 * One fault of an episode. Its text is {@code KIND:TARGET@START+SECONDS}, such as {@code isolate:primary@0.25+4} or
 * {@code power-off:site@0+never}.
 *
 * @param startMillis from the start of the episode, or {@link #SETTLED}
 * @param durationMillis the time until it is healed, {@link #HOLD} or {@link #NEVER}
 */
record ScheduledFault(Kind kind, Target target, long startMillis, long durationMillis) {
    static final long NEVER = -1;

    /** The fault is healed once the group has recovered despite it. */
    static final long HOLD = -2;

    /** The fault begins once the sync set has no member that an earlier, lasting fault has hit. Later than any time. */
    static final long SETTLED = Long.MAX_VALUE;

    private static final String SECONDS = "\\d{1,3}(?:\\.\\d{1,3})?";
    private static final Pattern TEXT =
            Pattern.compile("([a-z-]+):([a-z0-9-]+)@(settled|" + SECONDS + ")\\+(never|hold|" + SECONDS + ")");

    /** What happens. The documentation's table of faults describes each. */
    enum Kind {
        KILL(5),
        HANG(2),
        PAUSE(2),
        POWER_OFF(5),
        RESTART(2),
        SHUTDOWN(2),
        DISK_FULL(2),
        KILL_AGENT(1),
        RESTART_AGENT(9),
        SWITCHOVER(3),
        ISOLATE(2),
        DROP_INBOUND(1),
        DROP_OUTBOUND(1),
        CUT_MEMBERS(1),
        CUT_MASTERS(1),
        CUT_LINK(3),
        PACKET_LOSS(1);

        /** Its relative frequency in random episodes. */
        final int weight;

        Kind(int weight) {
            this.weight = weight;
        }

        /** True if it is instantaneous, and so has no duration. */
        boolean isInstant() {
            return this == RESTART || this == KILL_AGENT || this == SWITCHOVER;
        }

        /** True if its target has failed in the sense of {@code hactl why}. Only such a fault may stay unhealed. */
        boolean isTotalFailure() {
            return this == KILL || this == HANG || this == POWER_OFF || this == ISOLATE;
        }

        /** True if a server that it hits may be restarted, by the fault or by its agent. */
        boolean mayRestartServer() {
            return this == KILL
                    || this == HANG
                    || this == POWER_OFF
                    || this == RESTART
                    || this == SHUTDOWN
                    || this == DISK_FULL;
        }

        boolean appliesTo(Target target) {
            return switch (this) {
                case SWITCHOVER -> target == Target.PRIMARY;
                case CUT_LINK -> target == Target.SITE;
                case KILL_AGENT, RESTART_AGENT, SHUTDOWN, DISK_FULL -> target.memberIndex >= 0;
                case KILL, HANG, RESTART, PAUSE -> !target.isSite();
                case POWER_OFF, ISOLATE, DROP_INBOUND, DROP_OUTBOUND, CUT_MEMBERS, CUT_MASTERS, PACKET_LOSS -> true;
            };
        }
    }

    /**
     * The hosts that it hits, by their roles at the start of the episode. A site includes its master and its clients.
     */
    enum Target {
        PRIMARY(0),
        REPLICA1(1),
        REPLICA2(2),
        REPLICA3(3),
        LEADER(-1),
        FOLLOWER(-1),
        SITE(-1),
        OTHER_SITE(-1),
        THIRD_SITE(-1);

        /** The index among the members, with the primary first; -1 if the target is not a member. */
        final int memberIndex;

        Target(int memberIndex) {
            this.memberIndex = memberIndex;
        }

        boolean isSite() {
            return this == SITE || this == OTHER_SITE || this == THIRD_SITE;
        }
    }

    ScheduledFault {
        if (!kind.appliesTo(target)) {
            throw new IllegalArgumentException("The target of " + label(kind) + " must be one of "
                    + Stream.of(Target.values())
                            .filter(kind::appliesTo)
                            .map(ScheduledFault::label)
                            .toList() + ", got " + label(target) + ".");
        }
        if (kind.isInstant() && durationMillis != 0) {
            throw new IllegalArgumentException(label(kind) + " is instantaneous, so its duration must be 0.");
        }
        if (durationMillis == NEVER && !kind.isTotalFailure()) {
            throw new IllegalArgumentException(
                    "Only kill, hang, power-off and isolate may have the duration never, got " + label(kind) + ".");
        }
        if (durationMillis == HOLD && !kind.isTotalFailure() && kind != Kind.CUT_LINK) {
            throw new IllegalArgumentException(
                    "Only kill, hang, power-off, isolate and cut-link may have the duration hold, got " + label(kind)
                            + ".");
        }
    }

    static ScheduledFault parse(String text) {
        Matcher parts = TEXT.matcher(text);
        if (!parts.matches()) {
            throw new IllegalArgumentException(
                    "A fault must be KIND:TARGET@START+SECONDS, such as kill:primary@0+2.5, got '" + text + "'.");
        }
        return new ScheduledFault(
                EnumNames.parse(Kind.class, parts.group(1)),
                EnumNames.parse(Target.class, parts.group(2)),
                parts.group(3).equals("settled") ? SETTLED : millis(parts.group(3)),
                switch (parts.group(4)) {
                    case "never" -> NEVER;
                    case "hold" -> HOLD;
                    default -> millis(parts.group(4));
                });
    }

    /** Parses the faults of an episode, which are separated by commas. */
    static List<ScheduledFault> parseAll(String text) {
        return Stream.of(text.split(",", -1)).map(ScheduledFault::parse).toList();
    }

    boolean startsWhenSettled() {
        return startMillis == SETTLED;
    }

    /** True if the fault hits or needs a master or an agent, and nothing else. */
    boolean needsArbiter() {
        return target == Target.LEADER
                || target == Target.FOLLOWER
                || kind == Kind.KILL_AGENT
                || kind == Kind.RESTART_AGENT
                || kind == Kind.SWITCHOVER
                || kind == Kind.CUT_MASTERS;
    }

    /**
     * Waits for the fault's duration and runs its repair, or adds the repair of a lasting fault to {@code unhealed}.
     */
    void healWhenDue(Closeable repair, List<Closeable> unhealed) throws IOException, InterruptedException {
        if (isLasting()) {
            unhealed.add(repair);
        } else {
            Thread.sleep(durationMillis);
            repair.close();
        }
    }

    boolean isPermanent() {
        return durationMillis == NEVER;
    }

    /** True if the group must recover while the fault is in place. */
    boolean isLasting() {
        return durationMillis == NEVER || durationMillis == HOLD;
    }

    /** True if the other sites lose all contact with a site, or two sites with each other. */
    boolean losesSite() {
        return target.isSite() && (kind.isTotalFailure() || kind == Kind.CUT_LINK);
    }

    @Override
    public String toString() {
        return label(kind) + ":" + label(target) + "@" + (startsWhenSettled() ? "settled" : seconds(startMillis)) + "+"
                + (isPermanent() ? "never" : isLasting() ? "hold" : seconds(durationMillis));
    }

    static String label(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    private static long millis(String seconds) {
        return new BigDecimal(seconds).movePointRight(3).longValueExact();
    }

    private static String seconds(long millis) {
        return BigDecimal.valueOf(millis, 3).stripTrailingZeros().toPlainString();
    }
}
