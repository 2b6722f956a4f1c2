package org.haarbiter.common.model.position;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.HashSet;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PositionTest {
    private static final String A = "3e11fa47-71ca-11e1-9e33-c80aa9429562";
    private static final String B = "4f22fa47-71ca-11e1-9e33-c80aa9429562";

    @Test
    void gtidSetPrintsCanonically() {
        assertThat(mysql(B + ":7,\n" + A.toUpperCase(java.util.Locale.ROOT) + ":4-5:1-3 "))
                .hasToString(A + ":1-5," + B + ":7");
    }

    /** Otherwise the printed form could exceed the input limit, and parsing it again would fail. */
    @Test
    void printedGtidSetIsNoLongerThanInput() {
        String tagged = A + ":1-11:e42:1-2:f:3," + B + ":f:7";
        assertThat(mysql(tagged)).hasToString(tagged);
        assertThat(mysql(mysql(tagged).toString())).isEqualTo(mysql(tagged));
    }

    @Test
    void longPositionIsAbbreviated() {
        assertThat(mysql(A + ":1-5").abbreviated()).isEqualTo(A + ":1-5");
        String ranges = java.util.stream.IntStream.range(0, 10_000)
                .mapToObj(i -> ":" + (2 * i + 1))
                .collect(Collectors.joining());
        assertThat(mysql(A + ranges).abbreviated())
                .hasSize(Position.MAX_DISPLAY_LENGTH)
                .startsWith(A + ":1:3:5:")
                .endsWith("...");
    }

    @Test
    void taggedGtidsAreSeparateSources() {
        Position tagged = mysql(A + ":1-11:e42:1-2");
        assertThat(tagged.covers(mysql(A + ":1-11"))).isTrue();
        assertThat(mysql(A + ":1-11").covers(tagged)).isFalse();
        assertThat(tagged.minus(mysql(A + ":1-11"))).hasToString(A + ":e42:1-2");
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8})
    void gtidSetOperationsMatchIntegerSets(int seed) {
        Random random = new Random(seed);
        for (int round = 0; round < 200; round++) {
            Set<Integer> left = numbers(random);
            Set<Integer> right = numbers(random);
            Set<Integer> difference = new HashSet<>(left);
            difference.removeAll(right);
            assertThat(mysql(text(left)).minus(mysql(text(right)))).isEqualTo(mysql(text(difference)));
            assertThat(mysql(text(left)).covers(mysql(text(right)))).isEqualTo(left.containsAll(right));
            assertThat(mysql(text(left)).transactions()).isEqualTo(left.size());
            Set<Integer> union = new HashSet<>(left);
            union.addAll(right);
            assertThat(((MysqlGtidSet) mysql(text(left))).union((MysqlGtidSet) mysql(text(right))))
                    .isEqualTo(mysql(text(union)));
        }
    }

    @ParameterizedTest
    @CsvSource({
        "0-1-100,0-1-99,true",
        "0-1-100,0-2-99,false",
        "'0-1-99,0-2-100',0-1-99,true",
        "'0-1-90,0-2-100',0-1-99,false",
        "'0-1-90,0-2-100,0-3-110',0-2-95,true",
        "'0-1-90,0-2-100','0-1-80,0-2-95',true",
        "0-1-100,0-1-100,true",
        "0-1-100,0-2-100,false",
        "0-1-99,0-1-100,false",
        "'0-1-99,5-1-3',0-1-99,true",
        "0-1-99,'0-1-99,5-1-3',false",
        "0-1-1,'',true"
    })
    void mariadbPositionsCompareByNewestGtidPerDomain(String left, String right, boolean covers) {
        assertThat(ReplicationProtocol.MARIADB.parse(left).covers(ReplicationProtocol.MARIADB.parse(right)))
                .isEqualTo(covers);
    }

    @ParameterizedTest
    @CsvSource({
        "'b:100,a:100','b:100,a:80',true",
        "'b:100,a:100','b:101,a:80',false",
        "a:100,a:90,true",
        "a:90,a:100,false",
        "a:100,b:90,false",
        "'b:150,a:100',a:100,true",
        "'b:150,a:100',a:120,false",
        "a:120,'b:150,a:100',false",
        "a:120,'b:100,a:100',true",
        "'b:150,a:100','b:150,a:90',true",
        "'b:150,a:90','b:150,a:100',true",
        "'b:95,a:90','b:150,a:100',false",
        "'b:95,a:90',a:96,false",
        "'c:300,b:200',a:100,false",
        "a:1,'',true",
        "'',a:0,true",
        "'',a:1,false"
    })
    void redisPositionsCompareWithinOneHistory(String left, String right, boolean covers) {
        assertThat(redis(left).covers(redis(right))).isEqualTo(covers);
    }

    @ParameterizedTest
    @CsvSource({
        "'b:150,a:100',a:80,'b:150,a:81-100',70",
        "'b:150,a:100','b:95,a:90','b:150,a:96-100',55",
        "a:120,'b:150,a:100',a:101-120,20",
        "'b:150,a:100',c:9,'b:150,a:100',150",
        "'b:150,a:100','b:150,a:90','',0"
    })
    void redisDifferenceIsCountedInBytes(String left, String right, String difference, long bytes) {
        assertThat(redis(left).minus(redis(right))).hasToString(difference).isEqualTo(redis(difference));
        assertThat(redis(left).minus(redis(right)).transactions()).isEqualTo(bytes);
    }

    @ParameterizedTest
    @ValueSource(strings = {"a", "a:-1", "a:x", "xyz:1", "a:5-3", "b:90,a:100", "a:1;b:2"})
    void rejectsMalformedReplicationOffset(String text) {
        assertThatThrownBy(() -> redis(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(text);
    }

    @ParameterizedTest
    @CsvSource({
        "'a:10,b:5','a:9,b:5',a:10,1",
        "'a:10,b:5',a:7,'a:10,b:5',8",
        "'a:10,b:5','a:11,b:5,c:1','',0",
        "'a:10,b:0','','a:10',10"
    })
    void streamDifferenceIsCountedInMessages(String left, String right, String difference, long messages) {
        Position one = ReplicationProtocol.STREAM.parse(left);
        Position other = ReplicationProtocol.STREAM.parse(right == null ? "" : right);
        assertThat(one.minus(other)).hasToString(difference).isEqualTo(ReplicationProtocol.STREAM.parse(difference));
        assertThat(one.countAheadOf(other)).isEqualTo(messages);
        assertThat(other.covers(one)).isEqualTo(messages == 0);
    }

    @ParameterizedTest
    @ValueSource(strings = {"a", ":1", "a:-1", "a:x", "a:1;b:2"})
    void rejectsMalformedStreamPosition(String text) {
        assertThatThrownBy(() -> ReplicationProtocol.STREAM.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("must be PARTITION:NUMBER");
    }

    @Test
    void mariadbMissingTransactionsAreCountedFromNewestGtid() {
        Position primary = ReplicationProtocol.MARIADB.parse("0-1-1000,5-1-3");
        assertThat(primary.countAheadOf(ReplicationProtocol.MARIADB.parse("0-1-990,5-1-3")))
                .isEqualTo(10);
        // The histories have diverged, and the positions do not show their common part.
        assertThat(primary.countAheadOf(ReplicationProtocol.MARIADB.parse("0-2-1500,5-1-1")))
                .isEqualTo(3);
    }

    /** MariaDB's difference here is 0-1-6136, whether it stands for one transaction or for thousands. */
    @Test
    void differenceHasSizeOnlyIfItShowsWhereItBegins() {
        assertThat(ReplicationProtocol.MARIADB
                        .parse("0-1-6136,0-2-6135")
                        .minus(ReplicationProtocol.MARIADB.parse("0-1-6000,0-2-6200"))
                        .sizeOfDifference())
                .isEmpty();
        String server = "3e11fa47-71ca-11e1-9e33-c80aa9429562";
        assertThat(ReplicationProtocol.MYSQL
                        .parse(server + ":1-6136")
                        .minus(ReplicationProtocol.MYSQL.parse(server + ":1-6104"))
                        .sizeOfDifference())
                .hasValue(32);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "MARIADB | 0-1-105 | 0-1-100 | after 0-1-100 up to 0-1-105",
                "MARIADB | 0-1-100,1-1-7 | 0-1-90,0-2-120,1-1-7 | after 0-1-90 up to 0-1-100",
                "MARIADB | 0-1-5 | '' | up to 0-1-5",
                "STREAM | a:9,b:4 | a:5,b:6 | after a:5 up to a:9",
                "STREAM | a:9 | '' | up to a:9",
                "REDIS | a1:150 | a1:100 | a1:101-150"
            })
    void describedDifferenceShowsWhereItBegins(ReplicationProtocol kind, String left, String right, String text) {
        assertThat(kind.parse(left).describeAheadOf(kind.parse(right))).isEqualTo(text);
    }

    private static Position redis(String text) {
        return ReplicationProtocol.REDIS.parse(text);
    }

    @Test
    void detectsReusedSequenceNumberFromOlderGtids() {
        Position original = ReplicationProtocol.MARIADB.parse("0-1-363,0-2-362");
        Position rewritten = ReplicationProtocol.MARIADB.parse("0-1-387,0-2-360");
        assertThat(rewritten.covers(original))
                .as("comparing only the latest sequence number")
                .isTrue();
        assertThat(original.conflictsWith(rewritten)).hasToString("0-2-362");
        assertThat(original.conflictsWith(ReplicationProtocol.MARIADB.parse("0-1-387"))
                        .isEmpty())
                .as("a server provisioned from a backup has no writer history")
                .isTrue();
        assertThat(mysql(A + ":1-5").conflictsWith(mysql(A + ":1-3")).isEmpty())
                .as("GTID sets are compared in full")
                .isTrue();
    }

    @Test
    void mariadbPositionIsCanonicalAndExposesNewestGtids() {
        MariadbGtidSet position = (MariadbGtidSet) ReplicationProtocol.MARIADB.parse("5-9-7, 0-2-100,0-1-90,0-2-98");
        assertThat(position).hasToString("0-1-90,0-2-100,5-9-7");
        assertThat(position.newest()).hasToString("0-2-100,5-9-7");
        assertThat(position.transactions()).isEqualTo(107);
        assertThat(position.union((MariadbGtidSet) ReplicationProtocol.MARIADB.parse("0-1-95,7-1-1")))
                .hasToString("0-1-95,0-2-100,5-9-7,7-1-1");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "x",
                "3e11fa47-71ca-11e1-9e33-c80aa9429562",
                "3e11fa47-71ca-11e1-9e33-c80aa9429562:0",
                "3e11fa47-71ca-11e1-9e33-c80aa9429562:5-1"
            })
    void rejectsMalformedGtidSet(String text) {
        assertThatThrownBy(() -> mysql(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("GTID set");
    }

    @Test
    void rejectsComparisonOfDifferentKinds() {
        assertThatThrownBy(() -> mysql("").minus(ReplicationProtocol.MARIADB.parse("0-1-1")))
                .isInstanceOf(IllegalArgumentException.class);
    }

    private static Position mysql(String text) {
        return ReplicationProtocol.MYSQL.parse(text);
    }

    private static Set<Integer> numbers(Random random) {
        Set<Integer> numbers = new HashSet<>();
        for (int i = random.nextInt(12); i > 0; i--) {
            numbers.add(1 + random.nextInt(15));
        }
        return numbers;
    }

    private static String text(Set<Integer> numbers) {
        return numbers.isEmpty() ? "" : A + numbers.stream().map(n -> ":" + n).collect(Collectors.joining());
    }
}
