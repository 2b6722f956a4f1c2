package org.haarbiter.dns;

/** The settings of one provider; they were checked when they were made. */
public interface DnsSettings {

    /** The zone's name. */
    String zone();

    /**
     * Opens a provider with these settings. The caller closes it.
     *
     * @throws org.haarbiter.common.settings.SettingsException if a file that the settings name can't be used
     */
    DnsProvider open();
}
