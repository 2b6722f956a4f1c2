package org.haarbiter.cli;

import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.SiteView;
import picocli.CommandLine.Command;

@Command(
        name = "evacuate",
        description = {
            "Switches every group whose primary is in a site over to a member elsewhere, as planned, so that nothing is lost: the most"
                    + " important first, some at a time. Until hactl return nobody in the site becomes a primary while there is"
                    + " another. Asks first."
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
        return movable + " group(s) leave site " + site() + ".";
    }
}
