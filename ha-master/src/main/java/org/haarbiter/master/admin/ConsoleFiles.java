package org.haarbiter.master.admin;

import io.netty.handler.codec.http.HttpHeaderNames;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.TreeMap;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;

/**
 * The console's static files, compressed once at startup. A path below {@code /console/} that matches no file is a
 * client-side route. The files reveal nothing about the fleet, so they need no authentication. Thread-safe.
 */
final class ConsoleFiles {
    static final String ROOT = "/console/";
    private static final String INDEX_PAGE = "index.html";
    private static final String LIBRARY = "lit-html.js";

    static final List<String> FILE_NAMES = List.of(
            INDEX_PAGE,
            "style.css",
            "icon.svg",
            "api.js",
            "app.js",
            "changes.js",
            "charts.js",
            "commands.js",
            "dialog.js",
            "dns.js",
            "endpoints.js",
            "fleet.js",
            "format.js",
            "group.js",
            "masters.js",
            "page.js",
            "reports.js",
            "share.js",
            "sites.js",
            "switch.js",
            "switches.js");

    /** The content types, by file name extension. */
    private static final Map<String, String> CONTENT_TYPES = Map.of(
            "html", "text/html; charset=utf-8",
            "css", "text/css; charset=utf-8",
            "svg", "image/svg+xml",
            "js", "text/javascript; charset=utf-8");

    /**
     * The content security policy. It allows only this master's scripts, styles and images, and never lets text be
     * parsed as markup.
     */
    private static final String SECURITY_POLICY =
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self';"
                    + " connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
                    + " require-trusted-types-for 'script'; trusted-types lit-html";

    private final Map<String, CachedResponse> files = new TreeMap<>();
    private final String version;

    /** Reads the files. */
    ConsoleFiles() {
        FILE_NAMES.forEach(name -> add(name, "/console/" + name));
        add(LIBRARY, "/META-INF/resources/webjars/lit-html/" + libraryVersion() + "/" + LIBRARY);
        version = Integer.toHexString(
                files.values().stream().map(CachedResponse::etag).toList().hashCode());
    }

    /** A hash of the files. An open console offers a reload when it changes. */
    String version() {
        return version;
    }

    private void add(String name, String resource) {
        String type = Objects.requireNonNull(CONTENT_TYPES.get(name.substring(name.lastIndexOf('.') + 1)), name);
        files.put(name, CachedResponse.of(type, read(resource)));
    }

    private static String libraryVersion() {
        Properties properties = new Properties();
        try (InputStream in =
                ConsoleFiles.class.getResourceAsStream("/META-INF/maven/org.webjars.npm/lit-html/pom.properties")) {
            if (in != null) {
                properties.load(in);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return properties.getProperty("version", "?");
    }

    private static byte[] read(String resource) {
        try (InputStream in = ConsoleFiles.class.getResourceAsStream(resource)) {
            if (in == null) {
                throw new IllegalStateException("missing resource " + resource);
            }
            return in.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** True if the path belongs to the console. This includes the root path when a browser requests it. */
    static boolean handles(String path, Request request) {
        String accepts = request.headers().get(HttpHeaderNames.ACCEPT);
        return path.startsWith(ROOT)
                || path.equals("/console")
                || (path.equals("/") && accepts != null && accepts.contains("text/html"));
    }

    Reply serve(String path, Request request) {
        if (!path.startsWith(ROOT)) {
            return new Reply(302, "text/plain", "").with(HttpHeaderNames.LOCATION, ROOT);
        }
        return Objects.requireNonNull(files.getOrDefault(path.substring(ROOT.length()), files.get(INDEX_PAGE)))
                .toReply(request)
                // A new version must take effect immediately.
                .with(HttpHeaderNames.CACHE_CONTROL, "no-cache")
                .with(HttpHeaderNames.CONTENT_SECURITY_POLICY, SECURITY_POLICY)
                .with("Referrer-Policy", "no-referrer");
    }
}
