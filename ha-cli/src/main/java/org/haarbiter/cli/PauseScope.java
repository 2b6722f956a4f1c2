package org.haarbiter.cli;

import org.haarbiter.admin.SiteChange;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The scope of a pause. Picocli ensures that exactly one scope is given. */
final class PauseScope {

    /**
     * The scope as it is sent to the masters; both fields are null for the fleet.
     *
     * @param group null if the scope isn't a group
     * @param site null if the scope isn't a site
     */
    record Named(@Nullable String group, @Nullable SiteChange site) {}

    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private @Nullable String group;

    @Option(names = "--site", paramLabel = "SITE", description = "Every group whose primary is in this data centre.")
    private @Nullable String site;

    @Option(names = "--fleet", description = "Every group.")
    private boolean fleet;

    /** The scope that was given; a group must be known to the masters. */
    static Named named(@Nullable PauseScope which, AdminClient client) throws CliException {
        if (which == null || which.fleet) {
            return new Named(null, null);
        }
        if (which.site != null) {
            if (which.site.isBlank()) {
                throw new CliException(ExitCode.USAGE, "--site: empty (must name a data centre)");
            }
            return new Named(null, new SiteChange(which.site, 0));
        }
        String name = which.group == null ? "" : which.group;
        client.get("/v1/groups/" + ArbiterCommand.segment(name));
        return new Named(name, null);
    }
}
