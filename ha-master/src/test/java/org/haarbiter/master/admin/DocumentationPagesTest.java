package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DocumentationPagesTest {
    private static final Path REPOSITORY = Path.of("..");

    private final DocumentationPages pages = new DocumentationPages();

    @Test
    void everyAlertLinksToHeadingOfServedPage() throws IOException {
        String rules = Files.readString(REPOSITORY.resolve("conf/prometheus/rules.yml"));
        List<String> paths = findAll("\"https?://\\$1([^\"]+)\"", rules);
        List<String> anchors = findAll("runbook_url: '.*arbiter:runbook:info.*#([^']+)'", rules);
        assertThat(paths).isNotEmpty();
        List<String> codes = findAll("runbook_url: '.*arbiter:problem_codes:info.*#([^']+)'", rules);
        assertThat(anchors.size() + codes.size())
                .isEqualTo(findAll("- alert: (\\w+)", rules).size());
        assertThat(codes)
                .filteredOn(code -> !code.equals("{{ $labels.code | toLower }}"))
                .isNotEmpty()
                .isSubsetOf(anchors("/docs/reference/problem-codes.md"));
        for (String path : paths) {
            assertThat(anchors(path)).containsAll(anchors);
        }
    }

    @Test
    void everyPageIsServedAndItsLinksResolve() throws IOException {
        List<URI> all;
        try (Stream<Path> files = Files.walk(REPOSITORY.resolve("docs"))) {
            all = files.filter(file -> file.toString().endsWith(".md"))
                    .map(file -> URI.create("/" + REPOSITORY.relativize(file)))
                    .toList();
        }
        assertThat(all).isNotEmpty();
        for (URI page : all) {
            for (String link : findAll(" (?:href|src)=\"(?!https?:)([^\"]+)\"", html(page.getPath()))) {
                URI target = page.resolve(link);
                assertThat(get(target.getPath()).status())
                        .as("%s in %s", link, page)
                        .isEqualTo(200);
                if (target.getFragment() != null) {
                    assertThat(html(target.getPath()).contains(" id=\"" + target.getFragment() + "\""))
                            .as("the heading of %s in %s exists", link, page)
                            .isTrue();
                }
            }
        }
    }

    @Test
    void rendersTablesAndKeepsExternalLinks() {
        assertThat(html("/docs/reference/problem-codes.md")).contains("<th>severity</th>");
        assertThat(html("/docs/how-to/migrate-from-orchestrator.md")).contains("<a href=\"https://");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/docs/missing.md", "/docs/how-to", "/docs/../console/icon.svg"})
    void otherPathsAreNotFound(String path) {
        assertThat(get(path).status()).isEqualTo(404);
    }

    private List<String> anchors(String path) {
        return findAll("<h\\d id=\"([^\"]+)\"", html(path));
    }

    private String html(String path) {
        Reply reply = get(path);
        assertThat(reply.status()).as(path).isEqualTo(200);
        assertThat(reply.contentType()).startsWith("text/html");
        return reply.body().toStringUtf8();
    }

    private Reply get(String path) {
        return pages.serve(
                path,
                new Request(
                        "GET",
                        URI.create(path),
                        new DefaultHttpHeaders(),
                        ByteString.EMPTY,
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        null,
                        new AtomicBoolean()));
    }

    private static List<String> findAll(String regex, String text) {
        return Pattern.compile(regex)
                .matcher(text)
                .results()
                .map(match -> match.group(1))
                .toList();
    }
}
