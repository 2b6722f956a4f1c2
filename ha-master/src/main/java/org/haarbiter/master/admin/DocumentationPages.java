package org.haarbiter.master.admin;

import io.netty.handler.codec.http.HttpHeaderNames;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.commonmark.Extension;
import org.commonmark.ext.gfm.tables.TablesExtension;
import org.commonmark.ext.heading.anchor.HeadingAnchorExtension;
import org.commonmark.node.Link;
import org.commonmark.parser.Parser;
import org.commonmark.renderer.html.HtmlRenderer;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.jspecify.annotations.Nullable;

/**
 * Serves the directory {@code docs}, which the build copies into this jar, as HTML, so that the runbook links of
 * {@code conf/prometheus/rules.yml} need no other web server. Pages keep their {@code .md} paths, so their relative
 * links work unchanged. They reveal nothing about the fleet and need no authentication. Each page is rendered on its
 * first request. Thread-safe.
 */
final class DocumentationPages {
    static final String ROOT = "/docs/";
    private static final String INDEX = ROOT + "README.md";

    /** Allows no dots in directory names, so that a request cannot reach other resources of the class path. */
    private static final Pattern FILE = Pattern.compile(ROOT + "(?:[a-z-]+/)?[\\w-]+\\.(?:md|png|svg)");

    private static final String SECURITY_POLICY =
            "default-src 'none'; style-src 'unsafe-inline'; img-src 'self'; frame-ancestors 'none'";

    private static final String HEAD = """
            <!doctype html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <title>HA Arbiter documentation</title>
            <style>
            :root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif; overflow-wrap: break-word; }
            body { max-width: 60rem; margin: 1rem auto; padding: 0 1rem; }
            pre, table { display: block; overflow-x: auto; border-collapse: collapse; }
            pre, :target { background: #8882; padding: .5rem; }
            th, td { border: 1px solid #8886; padding: .25rem .5rem; text-align: left; vertical-align: top; }
            img { max-width: 100%; }
            </style>
            <nav><a href="/docs/README.md">HA Arbiter documentation</a></nav>
            """;

    /** Bounded by the number of files, because a path without a file is not stored. */
    private final Map<String, CachedResponse> cache = new ConcurrentHashMap<>();

    /** Returns the page or image at a path below {@link #ROOT}, or 404. */
    Reply serve(String path, Request request) {
        String file = path.equals(ROOT) ? INDEX : path;
        CachedResponse response =
                FILE.matcher(file).matches() ? cache.computeIfAbsent(file, DocumentationPages::load) : null;
        if (response == null) {
            return new Reply(404, "text/plain", "No such page. The index is at " + ROOT + "\n");
        }
        return response.toReply(request)
                .with(HttpHeaderNames.CACHE_CONTROL, "no-cache")
                .with(HttpHeaderNames.CONTENT_SECURITY_POLICY, SECURITY_POLICY);
    }

    private static @Nullable CachedResponse load(String file) {
        try (InputStream in = DocumentationPages.class.getResourceAsStream(file)) {
            if (in == null) {
                return null;
            }
            byte[] content = in.readAllBytes();
            if (!file.endsWith(".md")) {
                return CachedResponse.of(file.endsWith(".png") ? "image/png" : "image/svg+xml", content);
            }
            String html = render(file, new String(content, StandardCharsets.UTF_8));
            return CachedResponse.of("text/html; charset=utf-8", html.getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException("cannot read the resource " + file, e);
        }
    }

    private static String render(String file, String markdown) {
        List<Extension> extensions = List.of(TablesExtension.create(), HeadingAnchorExtension.create());
        HtmlRenderer renderer = HtmlRenderer.builder()
                .extensions(extensions)
                .attributeProviderFactory(context -> (node, tag, attributes) -> {
                    // Masters do not serve the rest of the repository, so links to it become plain text.
                    if (node instanceof Link link && leavesDocumentation(file, link)) {
                        attributes.remove("href");
                    }
                })
                .build();
        return HEAD
                + renderer.render(
                        Parser.builder().extensions(extensions).build().parse(markdown));
    }

    private static boolean leavesDocumentation(String file, Link link) {
        URI target = URI.create(file).resolve(link.getDestination());
        return !target.isAbsolute() && !target.getPath().startsWith(ROOT);
    }
}
