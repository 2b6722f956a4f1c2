package org.haarbiter.cli.command;

import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.SiteView;
import picocli.CommandLine.Command;

@Command(
        name = "evacuate",
        description = {
            "Moves all primaries out of a site with lossless switchovers. Groups move in priority order, a few at a time."
                    + " Until hactl failback, a member in the site is promoted only if there is no other"
                    + " candidate. Prompts for confirmation."
        })
final class EvacuateCommand extends RelocationCommand {
    @Override
    CommandFactory commandFactory() {
        return AdminCommand.Evacuate::new;
    }

    @Override
    String targetState() {
        return "left";
    }

    @Override
    String confirmationPrompt(SiteView view, long movable) {
        return movable + " group(s) will leave site " + site() + ".";
    }
}
