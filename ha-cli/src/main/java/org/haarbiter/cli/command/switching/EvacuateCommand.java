package org.haarbiter.cli.command.switching;

import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;

@Command(
        name = "evacuate",
        description = "Moves all primaries out of a site. Groups switch over without data loss, in priority order, a"
                + " few at a time. Until hactl failback, a member in the site is promoted only if there is no"
                + " other candidate. Prompts for confirmation.")
public final class EvacuateCommand extends RelocationCommand {
    @Override
    CommandFactory commandFactory() {
        return AdminCommand.Evacuate::new;
    }

    @Override
    String targetState() {
        return "left";
    }

    @Override
    String confirmationPrompt(long movable) {
        return movable + " group(s) will leave site " + site() + ".";
    }
}
