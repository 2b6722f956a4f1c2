# The member data path on a laptop: scripts/member --config conf/member.yaml serve (docs/member.md)

listen: "127.0.0.1:8080"
# allowed-hosts: [members.example]  # names by which clients ask the service, beside addresses and localhost; others are refused
dns: ["127.0.0.1:5353"]             # servers that know the names of the groups; leave out for the system's resolver
credentials-file: member-credentials.yaml   # 'user:' and 'password:' of an account on all groups, readable by its owner only
# ca-file: ca.crt                   # who issued the servers' certificates, which must name the address that the group's name leads to.
                                    # Without it whoever answers there gets the password
# retry-timeout-millis: 2000        # how long a request waits for a group that fails over, before it is told to ask again
# connections: 24                   # to each group, at most. Those of all instances of the service must fit into the servers' max_connections

groups:                             # each of the 4096 buckets of keys belongs to one; 'buckets' and 'schemas' can't be changed later
  members-00: {writes: members-00-rw.db.example, port: 3306, buckets: 0-2047, schemas: 8}
  members-01: {writes: members-01-rw.db.example, port: 3306, buckets: 2048-4095, schemas: 8}   # member_0 to member_7
# each may have 'reads: members-00-ro.db.example', or a traffic class's name: replicas near by, which are read before the primary

# What follows may be left out; conf/member-fleet.yaml has an example of each.
# site, caches:   Redis groups that the arbiter keeps, one in each centre
# search:         Elasticsearch clusters
# stream:         a topic of RocketMQ that leads to these; without it the service tells them itself
# rate-limits, callers: how often who may ask
