package org.haarbiter.dns;

/** The settings of one provider, validated on construction. */
public interface DnsSettings {

    /** The zone's name. */
    String zone();

    /** Opens a provider with these settings. The caller closes it. */
    DnsProvider open();
}
