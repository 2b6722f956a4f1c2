package org.haarbiter.common.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Field;
import java.security.KeyFactory;
import java.security.KeyPairGenerator;
import java.security.spec.X509EncodedKeySpec;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.haarbiter.common.formats.ReleasedFormats;
import org.haarbiter.common.join.JoinProof;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.StampAuthenticator;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.DataContents;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ResourceUsage;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the messages between masters and agents against those of the released format versions. */
class MessageFormatTest {
    private static final int HEARTBEATS = 12;
    private static final int RESPONSES = 40;

    /**
     * The enums whose constants are sent by name. A receiver rejects an unknown one, whereas it displays an unknown
     * problem code.
     */
    private static final List<Class<? extends Enum<?>>> NAMED_CONSTANTS = List.of(
            DataContents.class,
            DataValidity.class,
            PasswordTask.Step.class,
            PreparationTask.Action.class,
            ResourceUsage.Resource.class,
            ServerChange.Method.class,
            ServerChange.Purpose.class,
            TargetRole.class);

    @ParameterizedTest
    @MethodSource(ReleasedFormats.VERSIONS)
    void hasEveryReleasedFieldAndAddsOthersOnlyInNewVersion(int version) throws Exception {
        TreeSet<String> schema = schema();
        List<String> released = ReleasedFormats.readLines(version, "messages.txt", schema);
        assertThat(released).as(ReleasedFormats.ADVICE).isSubsetOf(schema);
        if (version == FormatVersion.CURRENT) {
            assertThat(schema).as(ReleasedFormats.ADVICE).isSubsetOf(released);
        }
    }

    private static TreeSet<String> schema() throws IllegalAccessException {
        TreeSet<String> lines = new TreeSet<>();
        for (Field limit : WireLimits.class.getFields()) {
            lines.add("WireLimits " + limit.getName() + " = " + limit.get(null));
        }
        Stream.of(LinkFrame.getDescriptor(), JoinRequest.getDescriptor(), GenerationRequest.getDescriptor())
                .flatMap(message -> message.getFile().getMessageTypes().stream())
                .forEach(message -> describe(message, lines));
        for (Class<? extends Enum<?>> type : NAMED_CONSTANTS) {
            Stream.of(type.getEnumConstants())
                    .forEach(constant -> lines.add(type.getSimpleName() + " " + constant.name()));
        }
        return lines;
    }

    private static void describe(Descriptor message, TreeSet<String> lines) {
        message.getNestedTypes().forEach(nested -> describe(nested, lines));
        for (FieldDescriptor field : message.getFields()) {
            String type = field.getType().name();
            if (field.getType() == FieldDescriptor.Type.MESSAGE) {
                type = field.getMessageType().getName();
            } else if (field.getType() == FieldDescriptor.Type.ENUM) {
                EnumDescriptor values = field.getEnumType();
                type = values.getName();
                values.getValues()
                        .forEach(value ->
                                lines.add(values.getName() + " " + value.getName() + " = " + value.getNumber()));
            }
            String label = field.isRepeated() ? " repeated " : field.hasPresence() ? " optional " : " ";
            lines.add(message.getName() + " " + field.getName() + " = " + field.getNumber() + label + type);
        }
    }

    @ParameterizedTest
    @MethodSource(ReleasedFormats.VERSIONS)
    void readsReleasedFramesAndWritesThemAlike(int version) throws Exception {
        InputStream frames =
                new ByteArrayInputStream(ReleasedFormats.read(version, "frames.bin", MessageFormatTest::samples));
        assertThat(frames.available()).isPositive();
        while (frames.available() > 0) {
            LinkFrame released = LinkFrame.parseDelimitedFrom(frames);
            assertContains(
                    decodeAndEncode(released),
                    released.toBuilder().clearFormatVersion().build());
        }
    }

    /** Agents store their stamps' signatures, and masters of both versions verify them. */
    @ParameterizedTest
    @MethodSource(ReleasedFormats.VERSIONS)
    void signsAndVerifiesAsReleased(int version) throws Exception {
        InputStream frames =
                new ByteArrayInputStream(ReleasedFormats.read(version, "frames.bin", MessageFormatTest::samples));
        MemberReport member = new MessageDecoder()
                .heartbeat(LinkFrame.parseDelimitedFrom(frames).getHeartbeat())
                .report();
        StampAuthenticator stamps = StampAuthenticator.of("secret");
        List<String> signatures = new ArrayList<>(List.of(stamps.secretId()));
        while (frames.available() > 0) {
            LinkFrame frame = LinkFrame.parseDelimitedFrom(frames);
            if (frame.hasResponse()) {
                Goal goal = MessageDecoder.response(frame.getResponse())
                        .goal()
                        .withStamp(new EpochStamp(1, 2, 3, 4, "db-1"));
                signatures.add(stamps.sign(goal, member).stamp().signature());
            }
        }
        List<String> distinct = signatures.stream().distinct().toList();
        assertThat(distinct)
                .as(ReleasedFormats.ADVICE)
                .isEqualTo(ReleasedFormats.readLines(version, "signatures.txt", distinct));

        JoinRequest request = JoinRequest.parseFrom(ReleasedFormats.read(
                version,
                "join-request.bin",
                () -> JoinProof.sign(
                                JoinRequest.newBuilder().setToken("sample").setName("db-1"),
                                KeyPairGenerator.getInstance("EC").generateKeyPair())
                        .build()
                        .toByteArray()));
        JoinProof.verify(
                request,
                KeyFactory.getInstance("EC")
                        .generatePublic(
                                new X509EncodedKeySpec(request.getPublicKey().toByteArray())));
    }

    @Test
    void rosterIgnoresWhatLaterVersionsAdd() {
        String roster = "version,7\nmaster,m1,m1:7101,m1:7201,m1:7301,north,,\n";
        assertThat(Roster.parse("+added,1\n" + roster).toText()).isEqualTo(roster);
        assertThatThrownBy(() -> Roster.parse("revoked,0arevoked,1b")).isInstanceOf(IllegalArgumentException.class);
    }

    private static byte[] samples() throws IOException {
        List<LinkFrame> frames = new ArrayList<>();
        RandomMessages messages = new RandomMessages(1);
        Stream.generate(messages::heartbeat)
                .limit(HEARTBEATS)
                .map(MessageEncoder::frame)
                .forEach(frames::add);
        Stream.generate(messages::response)
                .limit(RESPONSES)
                .map(MessageEncoder::frame)
                .forEach(frames::add);
        frames.add(MessageEncoder.frame(messages.request()));
        frames.add(MessageEncoder.frame(messages.peerLeaseResponse()));
        frames.add(MessageEncoder.frame(new PasswordTask(1_700_000_000, PasswordTask.Step.SWITCH, true)));
        frames.add(MessageEncoder.frame(Roster.parse("""
                version,7
                master,m1,m1:7101,m1:7201,m1:7301,north,m1:26379,m1:7501
                removed,0a1b,m0:7201
                revoked,2c3d
                write-name,{group}-rw.db.example
                """)));
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        for (LinkFrame frame : frames) {
            frame.writeDelimitedTo(bytes);
        }
        return bytes.toByteArray();
    }

    private static LinkFrame decodeAndEncode(LinkFrame frame) throws WireException {
        return switch (frame.getBodyCase()) {
            case HEARTBEAT -> MessageEncoder.frame(new MessageDecoder().heartbeat(frame.getHeartbeat()));
            case RESPONSE -> MessageEncoder.frame(MessageDecoder.response(frame.getResponse()));
            case PEER_LEASE_REQUEST -> MessageEncoder.frame(MessageDecoder.request(frame.getPeerLeaseRequest()));
            case PEER_LEASE_RESPONSE -> MessageEncoder.frame(MessageDecoder.response(frame.getPeerLeaseResponse()));
            case PASSWORD_TASK -> MessageEncoder.frame(PasswordTask.parse(frame.getPasswordTask()));
            case ROSTER -> MessageEncoder.frame(Roster.parse(frame.getRoster()));
            default -> throw new AssertionError("unexpected sample " + frame.getBodyCase());
        };
    }

    /** A newer version may set more fields. */
    private static void assertContains(Message actual, Message released) {
        released.getAllFields().forEach((field, value) -> {
            List<?> expected = field.isRepeated() ? (List<?>) value : List.of(value);
            List<?> found = field.isRepeated() ? (List<?>) actual.getField(field) : List.of(actual.getField(field));
            String description = field.getFullName() + ": " + ReleasedFormats.ADVICE;
            assertThat(found).as(description).hasSameSizeAs(expected);
            for (int i = 0; i < expected.size(); i++) {
                if (expected.get(i) instanceof Message nested) {
                    assertContains((Message) found.get(i), nested);
                } else {
                    assertThat(found.get(i)).as(description).isEqualTo(expected.get(i));
                }
            }
        });
    }
}
