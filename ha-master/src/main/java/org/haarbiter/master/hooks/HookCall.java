package org.haarbiter.master.hooks;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Switches.End;
import org.haarbiter.master.core.state.Switches.Switch;

/**
 * One run of a hook that is due for a switch. The "before" hook is due while the switch is under way, the "after" hook once it
 * is over.
 *
 * @param group the group as the log has it
 * @param of the switch
 */
record HookCall(Group group, Switch of) {

    /** The hook calls that are due, in the order of the groups' names, and within a group in the order of its switches. */
    static List<HookCall> due(Iterable<Group> groups) {
        List<HookCall> due = new ArrayList<>();
        for (Group group : groups) {
            for (Switch one : group.switches().list()) {
                if (one.hookBeforeDue() || one.hookAfterDue()) {
                    due.add(new HookCall(group, one));
                }
            }
        }
        return due;
    }

    boolean before() {
        return of.end() == null;
    }

    String word() {
        return before() ? "before" : "after";
    }

    /** The index of the log entry that made this call due: the entry with which the switch began, or ended. */
    long index() {
        End end = of.end();
        return end == null ? of.index() : end.index();
    }

    /**
     * The log entry that records this call, once the hook has been run.
     *
     * @param text how the hook ended
     * @param details further details for the switch log
     */
    FleetEntries.HookRan ran(String text, SortedMap<String, String> details, long wallMillis) {
        TreeMap<String, String> all = new TreeMap<>(details);
        all.put("hook", word());
        return new FleetEntries.HookRan(group.name(), of.epoch(), index(), text, all, wallMillis);
    }

    /** The environment variables for the hook's executable. */
    SortedMap<String, String> environment() {
        TreeMap<String, String> environment = new TreeMap<>();
        End end = of.end();
        boolean completed = end != null && end.completed();
        environment.put("HA_HOOK", word());
        environment.put("HA_GROUP", group.name());
        environment.put("HA_ENGINE", group.engine());
        environment.put("HA_KIND", of.planned() ? "switchover" : "failover");
        environment.put("HA_EPOCH", Long.toString(of.epoch()));
        environment.put("HA_BY", of.by());
        environment.put("HA_REASON", of.reason());
        environment.put("HA_OUTCOME", end == null ? "" : completed ? "completed" : "given-up");
        environment.put("HA_OUTCOME_REASON", end == null ? "" : end.reason());
        member(environment, "HA_OLD_PRIMARY", of.from());
        member(environment, "HA_NEW_PRIMARY", end == null || completed ? of.to() : of.from());
        asOrchestrator(environment, completed);
        return environment;
    }

    private void member(Map<String, String> environment, String name, String member) {
        Member known = group.members().get(member);
        environment.put(name, member);
        environment.put(name + "_HOST", known == null ? "" : known.address().host());
        environment.put(
                name + "_PORT",
                known == null ? "" : Integer.toString(known.address().port()));
    }

    /** Adds the variables that orchestrator gives its hooks, as far as there are values for them. */
    private void asOrchestrator(Map<String, String> environment, boolean completed) {
        List<String> replicas = group.members().values().stream()
                .filter(member -> !member.name().equals(of.from()))
                .map(member -> member.address().toString())
                .toList();
        environment.put("ORC_FAILURE_TYPE", "DeadMaster");
        environment.put("ORC_INSTANCE_TYPE", "master");
        environment.put("ORC_IS_MASTER", "true");
        environment.put("ORC_IS_CO_MASTER", "false");
        environment.put("ORC_FAILURE_DESCRIPTION", of.reason());
        environment.put(
                "ORC_COMMAND", of.planned() ? "graceful-master-takeover" : of.byHand() ? "force-master-failover" : "");
        environment.put("ORC_FAILED_HOST", environment.getOrDefault("HA_OLD_PRIMARY_HOST", ""));
        environment.put("ORC_FAILED_PORT", environment.getOrDefault("HA_OLD_PRIMARY_PORT", ""));
        environment.put("ORC_FAILURE_CLUSTER", group.name());
        environment.put("ORC_FAILURE_CLUSTER_ALIAS", group.name());
        environment.put("ORC_COUNT_REPLICAS", Integer.toString(replicas.size()));
        environment.put("ORC_REPLICA_HOSTS", String.join(",", replicas));
        environment.put("ORC_IS_SUCCESSFUL", Boolean.toString(completed));
        if (completed) {
            environment.put("ORC_SUCCESSOR_HOST", environment.getOrDefault("HA_NEW_PRIMARY_HOST", ""));
            environment.put("ORC_SUCCESSOR_PORT", environment.getOrDefault("HA_NEW_PRIMARY_PORT", ""));
            environment.put("ORC_SUCCESSOR_ALIAS", of.to());
        }
    }
}
