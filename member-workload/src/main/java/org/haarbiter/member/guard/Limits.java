package org.haarbiter.member.guard;

import com.alibaba.csp.sentinel.Entry;
import com.alibaba.csp.sentinel.EntryType;
import com.alibaba.csp.sentinel.SphU;
import com.alibaba.csp.sentinel.context.ContextUtil;
import com.alibaba.csp.sentinel.slots.block.BlockException;
import com.alibaba.csp.sentinel.slots.block.flow.FlowRule;
import com.alibaba.csp.sentinel.slots.block.flow.FlowRuleManager;
import com.alibaba.csp.sentinel.slots.block.flow.param.ParamFlowRule;
import com.alibaba.csp.sentinel.slots.block.flow.param.ParamFlowRuleManager;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.words.Printable;
import org.jspecify.annotations.Nullable;

/** The rate limits: in total, for each caller, and for one member or account. A process has one instance. For any thread. */
public final class Limits {
    private static final String ALL = "all";
    private static final String CALLER = "caller";
    private static final String ONE = "one";

    /**
     * The length to which a subject is cut. The library keeps thousands of subjects, which anybody may choose. A longer subject is
     * refused later, since it is no member or account.
     */
    private static final int LONGEST_SUBJECT = 1_000;

    /** The name for all callers that aren't in the settings. */
    private static final String OTHERS = "-";

    static {
        // It would write into the home directory, a file for each second with traffic.
        System.setProperty("csp.sentinel.log.output.type", "console");
        System.setProperty("csp.sentinel.metric.flush.interval", "0");
    }

    private final MemberSettings.Limits limits;
    private final Set<String> named;

    /** Puts the settings' limits in force from now on. */
    public Limits(MemberSettings settings) {
        this.limits = settings.limits();
        this.named = settings.callers().keySet();
        List<FlowRule> rules = new ArrayList<>();
        rules.add(new FlowRule(ALL).setCount(limits.all()));
        settings.callers().forEach((name, caller) -> rules.add(rule(name, caller.rate())));
        rules.add(rule(OTHERS, limits.others()));
        FlowRuleManager.loadRules(rules);
        ParamFlowRuleManager.loadRules(
                List.of(new ParamFlowRule(ONE).setParamIdx(0).setCount(limits.one())));
    }

    private static FlowRule rule(String caller, int rate) {
        FlowRule rule = new FlowRule(CALLER).setCount(rate);
        rule.setLimitApp(caller);
        return rule;
    }

    /**
     * Counts a request.
     *
     * @param subject the member or account that the request is about; empty for none
     * @return the limit that the request exceeds, as a sentence; null if it may go on
     */
    public @Nullable String beyond(String caller, String subject) {
        // The library keeps figures for each name that it hears, for ever.
        ContextUtil.enter("member", named.contains(caller) ? caller : OTHERS);
        try {
            if (!passes(CALLER)) {
                return "caller '" + caller + "' asks more often than it may";
            }
            if (!passes(ALL)) {
                return "more than " + limits.all() + " requests a second in all";
            }
            return subject.isEmpty() || passes(ONE, Printable.cut(subject, LONGEST_SUBJECT))
                    ? null
                    : "more than " + limits.one() + " requests a second for " + subject;
        } finally {
            ContextUtil.exit();
        }
    }

    private static boolean passes(String resource, Object... arguments) {
        Entry entry = null;
        try {
            entry = SphU.entry(resource, EntryType.IN, 1, arguments);
            return true;
        } catch (BlockException e) {
            return false;
        } finally {
            if (entry != null) {
                entry.exit(1, arguments);
            }
        }
    }
}
