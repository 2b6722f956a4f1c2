package org.haarbiter.cli.command.maintenance;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.SiteSpec;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The scope of a pause. Picocli ensures that exactly one scope is given. */
final class PauseScope {

    /**
     * The scope as sent to the masters; both fields are null for the fleet.
     *
     * @param group null unless the scope is a group
     * @param site null unless the scope is a site
     */
    record Target(@Nullable String group, @Nullable SiteSpec site) {}

    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private @Nullable String group;

    @Option(names = "--site", paramLabel = "SITE", description = "Every group whose primary is in this data centre.")
    private @Nullable String site;

    @Option(names = "--fleet", description = "Every group.")
    private boolean fleet;

    /** Resolves the given scope; a group must be known to the masters. */
    static Target resolve(@Nullable PauseScope scope, AdminClient client) throws CliException {
        if (scope == null || scope.fleet) {
            return new Target(null, null);
        }
        if (scope.site != null) {
            if (scope.site.isBlank()) {
                throw new CliException(ExitCode.USAGE, "--site: empty (must name a data centre)");
            }
            return new Target(null, new SiteSpec(scope.site, 0));
        }
        String name = scope.group == null ? "" : scope.group;
        client.get("/v1/groups/" + AdminClient.urlEncode(name));
        return new Target(name, null);
    }
}
