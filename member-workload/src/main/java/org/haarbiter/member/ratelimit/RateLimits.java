package org.haarbiter.member.ratelimit;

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
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.member.settings.MemberSettings;
import org.jspecify.annotations.Nullable;

/** The rate limits: in total, per caller, and per member or account. One instance per process. Thread-safe. */
public final class RateLimits {
    private static final String ALL = "all";
    private static final String CALLER = "caller";
    private static final String SUBJECT = "one";

    /**
     * Subjects are truncated to this length, because the library retains thousands and clients choose them. A longer
     * subject is not a valid member or account, and is rejected later.
     */
    private static final int MAX_SUBJECT_LENGTH = 1_000;

    /** The name for all callers that aren't in the settings. */
    private static final String OTHER_CALLERS = "-";

    static {
        // By default the library writes a file to the home directory for each second with traffic.
        System.setProperty("csp.sentinel.log.output.type", "console");
        System.setProperty("csp.sentinel.metric.flush.interval", "0");
    }

    private final MemberSettings.Limits limits;
    private final Set<String> namedCallers;

    /** Applies the configured limits. */
    public RateLimits(MemberSettings settings) {
        this.limits = settings.limits();
        this.namedCallers = settings.callers().keySet();
        List<FlowRule> rules = new ArrayList<>();
        rules.add(new FlowRule(ALL).setCount(limits.total()));
        settings.callers().forEach((name, caller) -> rules.add(rule(name, caller.rate())));
        rules.add(rule(OTHER_CALLERS, limits.otherCallers()));
        FlowRuleManager.loadRules(rules);
        ParamFlowRuleManager.loadRules(
                List.of(new ParamFlowRule(SUBJECT).setParamIdx(0).setCount(limits.perSubject())));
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
     * @return a message about the exceeded limit; null if the request is admitted
     */
    public @Nullable String check(String caller, String subject) {
        // The library keeps statistics for every caller name forever.
        ContextUtil.enter("member", namedCallers.contains(caller) ? caller : OTHER_CALLERS);
        try {
            if (!tryAcquire(CALLER)) {
                return "caller '" + caller + "' exceeds its rate limit";
            }
            if (!tryAcquire(ALL)) {
                return "more than " + limits.total() + " requests per second in total";
            }
            return subject.isEmpty() || tryAcquire(SUBJECT, TextSanitizer.truncate(subject, MAX_SUBJECT_LENGTH))
                    ? null
                    : "more than " + limits.perSubject() + " requests per second for " + subject;
        } finally {
            ContextUtil.exit();
        }
    }

    private static boolean tryAcquire(String resource, Object... arguments) {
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
