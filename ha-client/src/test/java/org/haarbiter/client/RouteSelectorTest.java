package org.haarbiter.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A route is written {@code EPOCH STATE HOST}. */
class RouteSelectorTest {
    private static final Logger LOG = Logger.getLogger(RouteSelector.class.getName());

    private final List<MasterStatus> masters = new ArrayList<>();
    private final RouteSelector selector = new RouteSelector("shop", masters);
    private final List<String> warnings = new ArrayList<>();
    private final Handler handler = new Handler() {
        @Override
        public void publish(LogRecord entry) {
            if (entry.getLevel().equals(Level.WARNING)) {
                warnings.add(entry.getMessage());
            }
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
    };

    /** Near the overflow of {@link System#nanoTime}. */
    private long now = Long.MAX_VALUE - TimeUnit.SECONDS.toNanos(2);

    private boolean authenticated;

    @BeforeEach
    void listen() {
        LOG.addHandler(handler);
    }

    @AfterEach
    void stopListening() {
        LOG.removeHandler(handler);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void followsTheLeaderBeforeTheFollowersRepeatIt(boolean withPin) {
        authenticated = withPin;
        List<MasterStatus> all = agreeOn("1 steady db1", "m1", "m2", "m3");
        for (String route : List.of("2 draining db1", "2 promoting db2", "2 steady db2")) {
            report(all.get(0), route);
            confirm(all.get(1), all.get(2));
            assertCurrent(route);
        }
        report(all.get(1), "2 draining db1");
        assertCurrent("2 steady db2");
        report(all.get(1), "2 steady db2");
        report(all.get(2), "2 steady db2");
        pass(5, all);
        assertCurrent("2 steady db2");
        assertThat(warnings).isEmpty();
    }

    @Test
    void followsOneMasterWhileTheOthersAreCutOff() {
        List<MasterStatus> all = agreeOn("1 steady db1", "m1", "m2", "m3");
        report(all.get(2), "2 promoting db2");
        for (int second = 0; second < 5; second++) {
            assertCurrent("2 promoting db2");
            pass(1, all.subList(2, 3));
        }
        assertThat(warnings).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void followsTheOnlyMasterAfterALongElection(boolean quorumFirst) {
        MasterStatus only = agreeOn("1 steady db1", "m2").get(0);
        pass(10, List.of());
        assertCurrent("nothing");
        if (quorumFirst) {
            confirm(only);
        }
        report(only, "2 promoting db2");
        assertCurrent("2 promoting db2");
        pass(4, List.of());
        assertCurrent("nothing");
    }

    @Test
    void ignoresAMasterThatHasNeverHadAQuorum() {
        agreeOn("1 steady db1", "m1");
        MasterStatus stray = connect("m3");
        report(stray, "1 steady db1");
        report(stray, "1000000 steady evil");
        assertCurrent("1 steady db1");
    }

    @Test
    void usesARouteThatArrivesBeforeTheFirstQuorum() {
        MasterStatus only = connect("m1");
        report(only, "1 steady db1");
        report(only, "2 steady db2");
        assertCurrent("nothing");
        confirm(only);
        assertCurrent("2 steady db2");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void ignoresAMinorityWithAHigherEpoch(boolean withPin) {
        authenticated = withPin;
        List<MasterStatus> real = agreeOn("1 steady db1", "m1", "m2");
        MasterStatus foreign = agreeOn("500 steady evil", "m3").get(0);
        report(foreign, "501 steady evil");
        assertCurrent("1 steady db1");
        assertThat(warnings).first().asString().contains("m3:7601", "evil", "ignored");
        report(real.get(0), "2 promoting db2");
        confirm(foreign);
        assertCurrent("2 promoting db2");
    }

    @Test
    void plaintextFirstRouteWaitsForTheOtherMasters() {
        MasterStatus foreign = connect("m3");
        MasterStatus first = connect("m1");
        MasterStatus second = connect("m2");
        confirm(foreign, first, second);
        report(foreign, "500 steady evil");
        assertThat(selector.isDecided()).isFalse();
        report(first, "1 steady db1");
        assertThat(selector.isDecided()).isFalse();
        report(second, "1 steady db1");
        assertCurrent("1 steady db1");
    }

    @Test
    void firstRouteDoesNotWaitForAMasterThatCannotChangeIt() {
        masters.add(new MasterStatus(new Endpoint("silent", 7601), false, now));
        agreeOn("1 steady db1", "m1", "m2");
        assertCurrent("1 steady db1");
    }

    @Test
    void recoversFromAChangeThatTheMajorityDoesNotRepeat() {
        List<MasterStatus> all = agreeOn("1 steady db1", "m1", "m2", "m3");
        for (int epoch = 500; epoch < 505; epoch++) {
            report(all.get(2), epoch + " steady evil");
            pass(1, all);
            assertCurrent(epoch == 500 ? "500 steady evil" : "1 steady db1");
        }
        assertThat(warnings).first().asString().contains("[m1, m2]", "db1", "evil");
    }

    @ParameterizedTest
    @ValueSource(strings = {"1 steady evil", "500 steady evil"})
    void impostorCannotKeepTheRouteByRepeatingTheRealOne(String forged) {
        List<MasterStatus> all = agreeOn("1 steady db1", "m1", "m2", "m3");
        for (int second = 0; second < 20; second++) {
            report(all.get(2), "1 steady db1");
            report(all.get(2), forged);
            pass(1, all);
            if (second > 0) {
                assertCurrent("1 steady db1");
            }
        }
        assertThat(warnings).isNotEmpty();
    }

    @Test
    void recoversFromAWrongRouteWhenTheMajorityAppears() {
        MasterStatus foreign = agreeOn("500 steady evil", "m3").get(0);
        pass(5, List.of(foreign));
        agreeOn("1 steady db1", "m1");
        assertCurrent("500 steady evil");
        agreeOn("1 steady db1", "m2");
        assertCurrent("1 steady db1");
    }

    @Test
    void followsRestoredMasters() {
        List<MasterStatus> old = agreeOn("9 steady db2", "m1", "m2", "m3");
        pass(5, old);
        for (MasterStatus master : old) {
            master.onDisconnected("stopped");
            selector.withdraw(master, now);
        }
        assertCurrent("nothing");
        MasterStatus restored = agreeOn("3 steady db1", "m1").get(0);
        assertCurrent("3 steady db1");
        report(restored, "4 sealing db1");
        assertCurrent("4 sealing db1");
    }

    @Test
    void masterAtTwoAddressesVotesOnce() {
        List<MasterStatus> all = new ArrayList<>(agreeOn("1 steady db1", "m1"));
        all.addAll(agreeOn("500 steady evil", "m3", "m3"));
        pass(5, all);
        assertCurrent("1 steady db1");
    }

    @Test
    void authenticatedMasterThatIsReachedAfterASwitchBeatsOneThatIsCutOff() {
        authenticated = true;
        agreeOn("1 steady db1", "m1");
        agreeOn("2 steady db2", "m2");
        assertCurrent("2 steady db2");
    }

    @Test
    void masterThatRejoinsDoesNotBringBackItsOldRoute() {
        List<MasterStatus> all = agreeOn("1 steady db1", "m1", "m2");
        report(all.get(0), "2 steady db2");
        pass(10, all.subList(0, 1));
        selector.withdraw(all.get(0), now);
        confirm(all.get(1));
        assertCurrent("nothing");
        report(all.get(1), "2 steady db2");
        assertCurrent("2 steady db2");
    }

    private MasterStatus connect(String name) {
        MasterStatus master = new MasterStatus(new Endpoint(name, 7601), authenticated, now);
        master.onIdentity(new MasterStatus.Identity("cluster", name, Map.of()));
        master.setMember(true);
        masters.add(master);
        return master;
    }

    private List<MasterStatus> agreeOn(String route, String... names) {
        List<MasterStatus> connected = new ArrayList<>();
        for (String name : names) {
            MasterStatus master = connect(name);
            confirm(master);
            report(master, route);
            connected.add(master);
        }
        return connected;
    }

    private void confirm(MasterStatus... confirmed) {
        for (MasterStatus master : confirmed) {
            master.onQuorum(now);
        }
        selector.reconsider(now);
    }

    /** Lets time pass, in which these masters have a quorum. */
    private void pass(int seconds, List<MasterStatus> confirmed) {
        for (int i = 0; i < seconds; i++) {
            now += TimeUnit.SECONDS.toNanos(1);
            confirm(confirmed.toArray(new MasterStatus[0]));
        }
    }

    private void report(MasterStatus master, String route) {
        selector.onRoute(master, parse(route), now);
    }

    private void assertCurrent(String route) {
        assertThat(selector.current(now)).isEqualTo(route.equals("nothing") ? null : parse(route));
    }

    private static PrimaryRoute parse(String route) {
        String[] words = route.split(" ", -1);
        return new PrimaryRoute(
                Long.parseLong(words[0]),
                Objects.requireNonNull(PrimaryRoute.State.named(words[1])),
                new Endpoint(words[2], 3306),
                true,
                ReadRoutes.NONE);
    }
}
