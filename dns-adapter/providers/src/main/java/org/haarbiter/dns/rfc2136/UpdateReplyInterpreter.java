package org.haarbiter.dns.rfc2136;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.client.DnsReply;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Message;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.TSIGRecord;

/** Translates a server's reply to a signed message into an outcome and a remedy for the operator. */
final class UpdateReplyInterpreter {

    private final Rfc2136Settings settings;
    private final Clock clock;

    UpdateReplyInterpreter(Rfc2136Settings settings, Clock clock) {
        this.settings = settings;
        this.clock = clock;
    }

    /** Whether the response code reports a failed prerequisite. Only these codes indicate another writer. */
    static boolean isPrerequisiteFailure(DnsReply reply) {
        Message message = reply.message();
        if (reply.kind() != DnsReply.Kind.ANSWERED || message == null) {
            return false;
        }
        int rcode = message.getHeader().getRcode();
        return rcode == Rcode.NXRRSET || rcode == Rcode.NXDOMAIN || rcode == Rcode.YXRRSET || rcode == Rcode.YXDOMAIN;
    }

    static boolean isAccepted(DnsReply reply) {
        Message message = reply.message();
        return reply.kind() == DnsReply.Kind.ANSWERED
                && message != null
                && message.getHeader().getRcode() == Rcode.NOERROR;
    }

    /** Whether the update may have been applied or may still be, which only a read of the zone can determine. */
    static boolean isUncertain(DnsReply reply) {
        Message message = reply.message();
        return switch (reply.kind()) {
            case NO_RESPONSE -> true;
            case UNVERIFIED ->
                message == null || !isRejection(message.getHeader().getRcode());
            case ANSWERED, UNDELIVERED -> false;
        };
    }

    private static boolean isRejection(int rcode) {
        return rcode != Rcode.NOERROR
                && rcode != Rcode.NXRRSET
                && rcode != Rcode.NXDOMAIN
                && rcode != Rcode.YXRRSET
                && rcode != Rcode.YXDOMAIN;
    }

    /**
     * Whether the rejection of a batched update may be caused by one group's records, such as a name that the key may
     * not change or a conflicting CNAME. Key and zone errors affect all groups.
     */
    boolean mayConcernOneGroup(DnsReply reply) {
        Message message = reply.message();
        if (reply.kind() != DnsReply.Kind.ANSWERED || message == null) {
            return false;
        }
        int rcode = message.getHeader().getRcode();
        return rcode == Rcode.REFUSED || rcode == Rcode.NOTZONE || rcode == Rcode.FORMERR;
    }

    /** The outcome for a reply that is neither an acceptance nor a prerequisite failure. */
    PublishOutcome outcome(DnsReply reply) {
        HostPort server = settings.updateServer();
        Message message = reply.message();
        if (message == null) {
            return new PublishOutcome(Result.UNKNOWN, server + ": " + reply.detail());
        }
        int rcode = message.getHeader().getRcode();
        boolean signed = reply.kind() == DnsReply.Kind.ANSWERED;
        if (!signed && !isRejection(rcode)) {
            return unknown(
                    server + " returned " + Rcode.string(rcode) + " without a valid signature, so the response was"
                            + " ignored. Either it was forged, a middlebox strips signatures, or the"
                            + " server's key " + settings.keyName() + " has a different secret");
        }
        TSIGRecord signature = message.getTSIG();
        int keyError = signature == null ? Rcode.NOERROR : signature.getError();
        if (keyError != Rcode.NOERROR) {
            return rejected(describeKeyError(server, keyError, signature));
        }
        return switch (rcode) {
            case Rcode.REFUSED ->
                rejected(
                        signed
                                ? server + " returned REFUSED for key " + settings.keyName()
                                        + ": allow it to change A, AAAA and"
                                        + " TXT records of " + settings.zone() + " (BIND: update-policy { grant "
                                        + withoutTrailingDot(settings.keyName())
                                        + " zonesub A AAAA TXT; }; PowerDNS: TSIG-ALLOW-DNSUPDATE), and check that this is"
                                        + " the zone's primary, not a secondary, and that address names contain no"
                                        + " underscore (BIND: check-names)"
                                : server + " returned an unsigned REFUSED: " + keyRemedy()
                                        + ", that updates from this host are allowed (PowerDNS: dnsupdate=yes,"
                                        + " allow-dnsupdate-from, TSIG-ALLOW-DNSUPDATE), and that it serves zone "
                                        + settings.zone());
            case Rcode.NOTAUTH ->
                rejected(
                        signed
                                ? server + " returned NOTAUTH: it is not the primary of zone " + settings.zone()
                                        + " Correct update-server or zone"
                                : server + " returned an unsigned NOTAUTH: " + keyRemedy()
                                        + ", and that it is the primary of zone " + settings.zone());
            case Rcode.NOTZONE ->
                rejected(server + " returned NOTZONE: a name is outside zone " + settings.zone()
                        + ". Nothing was changed. Correct the group's names");
            case Rcode.FORMERR ->
                rejected(server
                        + " returned FORMERR: it cannot parse the update. Nothing was changed. Check that it supports"
                        + " RFC 2136 updates, and check its log");
            case Rcode.NOTIMP ->
                rejected(server + " returned NOTIMP: it does not accept dynamic updates. Enable them for zone "
                        + settings.zone() + ", or correct update-server");
            case Rcode.SERVFAIL ->
                unknown(server
                        + " returned SERVFAIL: it could not write the update. Check its log for a full disk, a missing or unwritable"
                        + " directory, or a zone that failed to load. The update will be retried");
            default ->
                rejected(server + " returned " + Rcode.string(rcode)
                        + ", which is unexpected for an update. Check its log");
        };
    }

    private String describeKeyError(HostPort server, int keyError, @Nullable TSIGRecord signature) {
        return switch (keyError) {
            case Rcode.BADKEY ->
                server + " does not know key " + settings.keyName() + " with " + settings.algorithm()
                        + ", or denies it access to zone " + settings.zone()
                        + " (BADKEY). Configure a key with this name and algorithm on the server (Knot: also give the zone, on its primary,"
                        + " an acl with this key and action [update, query]), or correct key-file and algorithm here";
            case Rcode.BADSIG ->
                server + " has a different secret for key " + settings.keyName() + " (BADSIG). Copy the secret from the"
                        + " server's key block";
            case Rcode.BADTIME ->
                server + " rejected the signature time (BADTIME): its clock is " + describeClockOffset(signature)
                        + ". Synchronize both clocks with NTP; the maximum skew is 300 s";
            default ->
                server + " rejected the signature of key " + settings.keyName() + " (" + Rcode.TSIGstring(keyError)
                        + "). Check its log";
        };
    }

    /**
     * Describes the server's clock offset. A BADTIME response carries the server's time as 48 bits of seconds (RFC 8945
     * 5.2.3).
     */
    private String describeClockOffset(@Nullable TSIGRecord signature) {
        byte[] serverTime = signature == null ? null : signature.getOther();
        if (serverTime == null || serverTime.length != 6) {
            return "too far from this machine's";
        }
        long seconds = 0;
        for (byte b : serverTime) {
            seconds = (seconds << 8) | (b & 0xff);
        }
        long aheadSeconds = Duration.between(clock.instant(), Instant.ofEpochSecond(seconds))
                .toSeconds();
        return Math.abs(aheadSeconds) + " s " + (aheadSeconds >= 0 ? "ahead of" : "behind") + " this machine's";
    }

    /** The remedy for an unsigned rejection, which does not reveal which part of the key is wrong. */
    private String keyRemedy() {
        return "check key name " + settings.keyName() + ", its secret and algorithm (" + settings.algorithm()
                + "), the clocks of both machines";
    }

    private static String withoutTrailingDot(String name) {
        return name.substring(0, name.length() - 1);
    }

    private static PublishOutcome rejected(String detail) {
        return new PublishOutcome(Result.REJECTED, detail);
    }

    private static PublishOutcome unknown(String detail) {
        return new PublishOutcome(Result.UNKNOWN, detail);
    }
}
