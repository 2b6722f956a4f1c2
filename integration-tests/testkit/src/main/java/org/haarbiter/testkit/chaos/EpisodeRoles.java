package org.haarbiter.testkit.chaos;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestTopology;
import org.haarbiter.testkit.server.DatabaseServer;

/**
 * The roles at the start of an episode, by which its faults name their targets.
 *
 * @param members the primary, then the replicas
 * @param masters the leader, then the followers
 * @param sites the primary's site, then the other two
 */
record EpisodeRoles(List<String> members, List<String> masters, List<Site> sites) {
    /** A site and its hosts. The DNS server stands for a redundant service, and so belongs to none. */
    record Site(String name, List<String> hosts) {}

    static EpisodeRoles of(TestCluster cluster, String primary, String leader) {
        return new EpisodeRoles(
                withFirst(
                        primary,
                        cluster.servers().group().servers().stream()
                                .map(DatabaseServer::name)
                                .toList()),
                withFirst(leader, cluster.masters().names()),
                withFirst(cluster.servers().siteOf(cluster.database(primary)), TestTopology.SITES).stream()
                        .map(name -> new Site(
                                name,
                                cluster.topology().siteHosts(name).stream()
                                        .map(VirtualNetwork.Node::name)
                                        .filter(host -> !host.equals(TestTopology.DNS))
                                        .toList()))
                        .toList());
    }

    private static List<String> withFirst(String first, List<String> all) {
        return Stream.concat(Stream.of(first), all.stream()).distinct().toList();
    }

    List<String> hosts(ScheduledFault.Target target) {
        return switch (target) {
            case PRIMARY, REPLICA1, REPLICA2, REPLICA3 -> List.of(members.get(target.memberIndex));
            case LEADER -> List.of(masters.get(0));
            case FOLLOWER -> List.of(masters.get(1));
            case SITE, OTHER_SITE, THIRD_SITE -> site(target).hosts();
        };
    }

    Site site(ScheduledFault.Target target) {
        return sites.get(
                List.of(ScheduledFault.Target.SITE, ScheduledFault.Target.OTHER_SITE, ScheduledFault.Target.THIRD_SITE)
                        .indexOf(target));
    }

    /**
     * The site that a fault takes from a group whose primary is then this member. A cut link takes the side that the
     * group has given up.
     */
    Site lostSite(ScheduledFault fault, String primary) {
        return fault.kind() == ScheduledFault.Kind.CUT_LINK
                        && site(fault.target()).hosts().contains(primary)
                ? site(ScheduledFault.Target.OTHER_SITE)
                : site(fault.target());
    }

    /** The hosts that stay failed or out of reach, if this member is then the primary. */
    Set<String> lostHosts(List<ScheduledFault> faults, String primary) {
        return faults.stream()
                .filter(ScheduledFault::isLasting)
                .flatMap(fault ->
                        (fault.losesSite() ? lostSite(fault, primary).hosts() : hosts(fault.target())).stream())
                .collect(Collectors.toSet());
    }

    boolean keepsQuorum(List<ScheduledFault> faults) {
        return masters.stream()
                        .filter(lostHosts(faults, members.get(0))::contains)
                        .count()
                <= masters.size() / 2;
    }

    /** The members that fail for any time. A leader that does not reach the members sees all of them fail. */
    private Set<String> affectedMembers(List<ScheduledFault> faults) {
        return faults.stream()
                .flatMap(fault -> (fault.kind() == ScheduledFault.Kind.CUT_LINK
                                        || (fault.kind() == ScheduledFault.Kind.CUT_MEMBERS
                                                && fault.target().memberIndex < 0)
                                ? members
                                : hosts(fault.target()))
                        .stream())
                .filter(members::contains)
                .collect(Collectors.toSet());
    }

    /**
     * True if every replica takes part in any failover, so that a write that a Redis replica has confirmed must
     * survive.
     */
    boolean sparesReplicas(List<ScheduledFault> faults) {
        return Set.of(members.get(0)).containsAll(affectedMembers(faults));
    }

    /**
     * True if {@code hactl why} promised that writes resume although the permanent faults stay. A member whose fault is
     * healed counts as failed too if it may return without the history that a failover needs: a restarted replica, or a
     * replaced primary.
     */
    boolean promisesWrites(List<WhyView.Guarantee> guarantees, List<ScheduledFault> faults) {
        Set<String> lost = lostHosts(faults, members.get(0));
        Set<String> affected = affectedMembers(faults);
        if (!keepsQuorum(faults)) {
            return affected.isEmpty() && survives(guarantees, "Masters lose quorum");
        }
        if (members.stream().noneMatch(lost::contains)) {
            return true;
        }
        Set<String> failed = new HashSet<>(affectedMembers(faults.stream()
                .filter(fault -> fault.isLasting() || fault.kind().mayRestartServer())
                .toList()));
        boolean primary = affected.contains(members.get(0));
        if (primary) {
            failed.add(members.get(0));
        }
        return switch (failed.size()) {
            case 1 -> survives(guarantees, primary ? "Primary fails" : "Replica fails");
            case 2 -> primary && survives(guarantees, "Primary and a replica fail");
            default -> false;
        };
    }

    private static boolean survives(List<WhyView.Guarantee> guarantees, String failure) {
        return guarantees.stream()
                .filter(guarantee -> guarantee.failure().equals(failure))
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("hactl why has no row '" + failure + "': " + guarantees))
                .survived();
    }
}
