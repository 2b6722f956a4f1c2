password: example
user: ha_agent
