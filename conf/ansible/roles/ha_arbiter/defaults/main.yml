# For the arbiter cluster. They must be the same on all hosts.

# The directory on the controller that has one version of the three Debian packages.
ha_arbiter_packages: "{{ playbook_dir }}/packages"
# The directory on the controller that gets ca.crt, and NAME.token for each new user. Keep it out of Git.
ha_arbiter_credentials: "{{ playbook_dir }}/credentials"
# More options for 'ha-master init', such as [--timing, wan]. They apply only to a new arbiter cluster.
ha_arbiter_init_options: []
# All shared settings, as for 'hactl config apply'. With null, the role leaves them alone.
ha_arbiter_settings: null
# The role of each user, by name. Unlisted users are kept.
ha_arbiter_users: {}
# Whether to adopt the groups. An adoption may restart their servers and move their primaries.
ha_arbiter_adopt: false
# The groups' policies, as for 'hactl group apply'. With null, the role leaves them alone.
ha_arbiter_policies: null

# For each host.

# The master's or the member's name.
ha_arbiter_name: "{{ inventory_hostname_short }}"
# The IP address at which the other hosts reach this one.
ha_arbiter_address: "{{ ansible_host | default(inventory_hostname) }}"
# The data centre.
ha_arbiter_site: ""

# For each database host.

# The server's group. Required.
ha_arbiter_group: ""
# Settings of the agent by key, such as {electable: false, log.level: debug}. One that you remove returns to its former value.
ha_arbiter_agent_settings: {}
# More options for 'ha-agent join', such as [--admin-credentials-file, /root/dba.yaml].
ha_arbiter_join_options: []
