package org.haarbiter.master.admin;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.HttpHeaderNames;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.TreeMap;
import java.util.zip.GZIPOutputStream;
import org.haarbiter.http.HttpPort.Reply;
import org.haarbiter.http.HttpPort.Request;

/**
 * An answer that many callers get: packed once, and with a tag by which a caller that has it is spared the body.
 *
 * @param type the content type
 * @param tag the ETag, with its quotes
 */
record Packed(String type, ByteString plain, ByteString packed, String tag) {

    static Packed of(String type, byte[] plain) {
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
            out.write(plain);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(plain);
            String tag = '"'
                    + Base64.getUrlEncoder()
                            .withoutPadding()
                            .encodeToString(hash)
                            .substring(0, 16)
                    + '"';
            return new Packed(type, ByteString.copyFrom(plain), ByteString.copyFrom(packed.toByteArray()), tag);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    static boolean accepted(Request request) {
        String accepts = request.headers().get(HttpHeaderNames.ACCEPT_ENCODING);
        return accepts != null && accepts.contains("gzip");
    }

    Reply answer(Request request) {
        boolean small = accepted(request);
        boolean known = tag.equals(request.headers().get(HttpHeaderNames.IF_NONE_MATCH));
        Reply reply = new Reply(
                        known ? 304 : 200, type, known ? ByteString.EMPTY : small ? packed : plain, new TreeMap<>())
                .with(HttpHeaderNames.ETAG, tag)
                .with(HttpHeaderNames.VARY, "Accept-Encoding");
        return small && !known ? reply.with(HttpHeaderNames.CONTENT_ENCODING, "gzip") : reply;
    }
}
