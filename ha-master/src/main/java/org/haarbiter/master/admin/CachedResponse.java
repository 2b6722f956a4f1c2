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
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;

/**
 * A response shared by many callers. It is compressed once and has an ETag for conditional requests.
 *
 * @param contentType the content type
 * @param etag the ETag, with its quotes
 */
record CachedResponse(String contentType, ByteString plain, ByteString gzipped, String etag) {

    static CachedResponse of(String contentType, byte[] plain) {
        ByteArrayOutputStream gzipped = new ByteArrayOutputStream();
        try (GZIPOutputStream out = new GZIPOutputStream(gzipped)) {
            out.write(plain);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(plain);
            String etag = '"'
                    + Base64.getUrlEncoder()
                            .withoutPadding()
                            .encodeToString(hash)
                            .substring(0, 16)
                    + '"';
            return new CachedResponse(
                    contentType, ByteString.copyFrom(plain), ByteString.copyFrom(gzipped.toByteArray()), etag);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    static boolean acceptsGzip(Request request) {
        String acceptEncoding = request.headers().get(HttpHeaderNames.ACCEPT_ENCODING);
        return acceptEncoding != null && acceptEncoding.contains("gzip");
    }

    Reply toReply(Request request) {
        boolean gzip = acceptsGzip(request);
        boolean notModified = etag.equals(request.headers().get(HttpHeaderNames.IF_NONE_MATCH));
        Reply reply = new Reply(
                        notModified ? 304 : 200,
                        contentType,
                        notModified ? ByteString.EMPTY : gzip ? gzipped : plain,
                        new TreeMap<>())
                .with(HttpHeaderNames.ETAG, etag)
                .with(HttpHeaderNames.VARY, "Accept-Encoding");
        return gzip && !notModified ? reply.with(HttpHeaderNames.CONTENT_ENCODING, "gzip") : reply;
    }
}
