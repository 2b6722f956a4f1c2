package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Checks that the agent can log in after a full restart. The start fence holds back every shard, also that of the
 * security index, which has the accounts and roles made through the API. No narrower fence exists: Elasticsearch
 * overrides every other allocation rule for a primary shard that is on a node's disk. Stateless.
 */
final class AccountCheck {
    static final String REMEDY = "On every node, create the account with elasticsearch-users and define its role in"
            + " roles.yml (docs/how-to/elasticsearch.md).";

    private static final int FORBIDDEN = 403;

    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;

    AccountCheck(ElasticsearchSettings settings, JsonHttpClient client) {
        this.settings = settings;
        this.client = client;
    }

    /** Why the agent would be locked out; null if it would not, or security is disabled. */
    @Nullable
    Problem run() throws HttpClientException {
        if (settings.user() == null) {
            return null;
        }
        JsonNode account = get("/_security/_authenticate");
        if (account.isMissingNode()) {
            return get("/_plugins/_security/authinfo").isMissingNode()
                    ? null
                    : lockedOut(
                            "OpenSearch keeps all accounts in an index",
                            "After such a restart, start the shards with an admin certificate (docs/how-to/elasticsearch.md).");
        }
        String realm = account.at("/authentication_realm/type").asText("");
        if (!realm.equals("file")) {
            return lockedOut("its account " + settings.user() + " is in the " + realm + " realm", REMEDY);
        }
        for (JsonNode role : account.path("roles")) {
            Problem problem = checkRole(role.asText());
            if (problem != null) {
                return problem;
            }
        }
        return null;
    }

    private @Nullable Problem checkRole(String name) throws HttpClientException {
        JsonNode found;
        try {
            // The API returns the built-in roles and those in the index, but none from roles.yml.
            found = get("/_security/role/"
                    + URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20"));
        } catch (HttpClientException e) {
            if (e.status() != FORBIDDEN) {
                throw e;
            }
            return Problem.info(
                    ProblemCode.MISSING_PRIVILEGES,
                    "The agent cannot check that its role " + name + " is in roles.yml, as a full restart requires.",
                    "Grant the role cluster:admin/xpack/security/role/get.");
        }
        return !found.has(name) || found.path(name).at("/metadata/_reserved").asBoolean()
                ? null
                : lockedOut("its role " + name + " was created through the API", REMEDY + " Then delete that role.");
    }

    private static Problem lockedOut(String cause, String remedy) {
        return Problem.warning(
                ProblemCode.ES_ACCOUNT_NOT_IN_FILE,
                "This cluster would not come back from a restart of all its nodes. The agent could not log in to start"
                        + " its shards, because " + cause + ".",
                remedy);
    }

    private JsonNode get(String path) throws HttpClientException {
        return ElasticsearchOperations.getIfPresent(client, settings.address(), path);
    }
}
