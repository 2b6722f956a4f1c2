package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.haarbiter.common.api.SiteLossView;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.forecast.MasterPlacement;
import org.haarbiter.master.core.rules.forecast.SiteLossForecast;
import org.haarbiter.master.core.rules.forecast.SiteLossPredictor;
import org.haarbiter.master.core.state.Group;

/**
 * Collects the forecasts for the loss of one site, a group at a time, so that the leader can decide in between. Not
 * thread-safe.
 */
public final class SiteLossViewBuilder {
    private record Row(SiteLossForecast.Outcome outcome, SiteLossView.GroupForecast view) {}

    private final String site;
    private final MasterPlacement masters;
    private final List<Row> rows = new ArrayList<>();

    /** Starts an empty forecast. */
    public SiteLossViewBuilder(String site, MasterInfo masterInfo) {
        this.site = site;
        this.masters = masterInfo.placement();
    }

    /** Adds a group, unless it is unknown. Call it on the arbiter's thread. */
    public void add(Arbiter arbiter, String name, long nowNanos, long timestampMillis) {
        GroupSnapshot snapshot = arbiter.snapshot(name, nowNanos, timestampMillis);
        if (!arbiter.isKnownGroup(name)) {
            return;
        }
        Group group = snapshot.group();
        SiteLossForecast forecast = SiteLossPredictor.predict(snapshot, masters, site);
        SiteLossForecast.Acks acks = forecast.acks();
        rows.add(new Row(
                forecast.outcome(),
                new SiteLossView.GroupForecast(
                        name,
                        group == null ? 0 : group.policy().priority(),
                        group == null ? "" : group.primary(),
                        EnumLabels.kebab(forecast.outcome()),
                        acks == null ? "" : EnumLabels.kebab(acks),
                        forecast.candidates(),
                        forecast.candidates().stream()
                                .map(member -> snapshot.adopted().member(member).site())
                                .distinct()
                                .toList(),
                        forecast.waitMillis(),
                        forecast.loss(),
                        forecast.reason(),
                        forecast.remedy().text())));
    }

    /** The forecast for the groups that were added. */
    public SiteLossView build() {
        return new SiteLossView(
                site,
                new SiteLossView.Quorum(
                        masters.keepsQuorum(site),
                        masters.sites().size(),
                        masters.survivors(site),
                        masters.sites().keySet().stream()
                                .filter(master -> "".equals(masters.sites().get(master)))
                                .toList()),
                rows.stream()
                        .sorted(Comparator.comparing(Row::outcome)
                                .thenComparingInt(row -> row.view().priority())
                                .thenComparing(row -> row.view().group()))
                        .map(Row::view)
                        .toList());
    }
}
