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
            return unknown(server + " answered " + Rcode.string(rcode) + " without a valid signature: it counts as no"
                    + " answer. Either somebody forges answers, or something on the way strips signatures, or the"
                    + " server's key " + settings.keyName() + " has another secret");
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
                                ? server + " answered REFUSED to key " + settings.keyName()
                                        + ": allow it to change A, AAAA and"
                                        + " TXT records of " + settings.zone() + " (BIND: update-policy { grant "
                                        + withoutTrailingDot(settings.keyName())
                                        + " zonesub A AAAA TXT; }; PowerDNS: TSIG-ALLOW-DNSUPDATE), and see that this is"
                                        + " the zone's primary, not a secondary, and that names of addresses hold no"
                                        + " underscore (BIND: check-names)"
                                : server + " answered REFUSED, unsigned: " + keyRemedy()
                                        + ", that updates from this machine are allowed (PowerDNS: dnsupdate=yes,"
                                        + " allow-dnsupdate-from, TSIG-ALLOW-DNSUPDATE), and that it serves zone "
                                        + settings.zone());
            case Rcode.NOTAUTH ->
                rejected(
                        signed
                                ? server + " answered NOTAUTH: it isn't the primary of zone " + settings.zone()
                                        + " Correct update-server or zone"
                                : server + " answered NOTAUTH, unsigned: " + keyRemedy()
                                        + ", and that it is the primary of zone " + settings.zone());
            case Rcode.NOTZONE ->
                rejected(server + " answered NOTZONE: a name lies outside zone " + settings.zone()
                        + ". Nothing was changed. Correct the group's names");
            case Rcode.FORMERR ->
                rejected(server
                        + " answered FORMERR: it doesn't understand the update. Nothing was changed. See that it is"
                        + " a server with RFC 2136 updates, and look into its log");
            case Rcode.NOTIMP ->
                rejected(server + " answered NOTIMP: it doesn't take dynamic updates. Switch them on for zone "
                        + settings.zone() + ", or correct update-server");
            case Rcode.SERVFAIL ->
                unknown(server
                        + " answered SERVFAIL: it couldn't write. Look for a full disk, a directory that is missing or that it may not"
                        + " write to, or a zone that failed to load; its log says which. It is tried again");
            default ->
                rejected(server + " answered " + Rcode.string(rcode)
                        + ", which is no usual answer to an update. Look into" + " its log");
        };
    }

    private String describeKeyError(HostPort server, int keyError, @Nullable TSIGRecord signature) {
        return switch (keyError) {
            case Rcode.BADKEY ->
                server + " doesn't know key " + settings.keyName() + " with " + settings.algorithm()
                        + ", or allows it nothing in zone " + settings.zone()
                        + " (BADKEY). Give the server a key of this name and algorithm (Knot: and the zone, on its primary,"
                        + " an acl with this key and action [update, query]), or correct key-file and algorithm here";
            case Rcode.BADSIG ->
                server + " has another secret for key " + settings.keyName() + " (BADSIG). Copy the secret from the"
                        + " server's key block";
            case Rcode.BADTIME ->
                server + " refuses the time of the signature (BADTIME): its clock is " + describeClockOffset(signature)
                        + ". Set both clocks by NTP; at most 300 s of difference are allowed";
            default ->
                server + " refuses the signature of key " + settings.keyName() + " (" + Rcode.TSIGstring(keyError)
                        + "). Look into its log";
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
