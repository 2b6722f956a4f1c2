# One of the masters: scripts/ha-master --config ha-master.yaml
# What most need; every key, with its default: docs/configuration.md (/usr/share/doc/ha-arbiter-master).
# Relative paths count from this file's directory.

cluster-id: members-eu              # the same on every master; data and masters of another id are refused
name: m1                            # this master, one of the masters below

masters:                            # every voting member, the same on each: 1, 3 or 5; site: where it stands, may be left out
  m1: {raft: "10.0.1.11:7101", agents: "10.0.1.11:7201", admin: "10.0.1.11:7301", site: north}
  m2: {raft: "10.0.2.11:7101", agents: "10.0.2.11:7201", admin: "10.0.2.11:7301", site: south}
  m3: {raft: "10.0.3.11:7101", agents: "10.0.3.11:7201", admin: "10.0.3.11:7301", site: west}
#   each may have  sentinel: "10.0.1.11:26379"  as well: there it answers clients of Redis Sentinel (docs/sentinel.md)
# sentinel-credentials-file: /etc/ha-arbiter/sentinel-credentials.yaml   # 'user:' and 'password:' that they must know
# join: true                        # start empty and wait for 'hactl master add'

data-directory: /var/lib/ha-arbiter/master/raft
audit-file: /var/lib/ha-arbiter/master/audit.jsonl
# backup:                           # scheduled backups of the masters' state; copy them to another host (docs/masters.md)
#   directory: /var/lib/ha-arbiter/master/raft-backups
#   interval-seconds: 3600          # 0 turns them off
#   keep: 48

durability: lossless                # lossless | bounded | available; of groups that are adopted from now on ('hactl group set' for others)
# on-no-sync-replica: wait          # lossless, and nobody is left to acknowledge: wait | degrade (writes go on, no automatic switch) | block
# sync-replica-timeout-millis: 10000 # how long commits may wait for acknowledgements before that
# max-lag-millis: 5000              # bounded: nobody is promoted by itself who lacks more than what was written in this time,
# max-lag-transactions: 0           # or more than so many transactions; 0 for any, but not both
# redis:                            # Redis acknowledges without waiting for replicas, so its groups can only be bounded or available
#   durability: bounded             # bounded: writes are refused while no replica is attached, and a failover loses at most
#   max-lag-millis: 10000           # what was written in this time,
#   max-lag-transactions: 0         # or so many bytes of the replication stream
#   on-no-sync-replica: degrade     # no replica is attached: degrade (writes go on after sync-replica-timeout-millis) | wait (refused)
# elasticsearch:                    # groups of clusters, fed by a message stream
#   durability: lossless            # nobody is promoted before it has applied the stream to its end
# on-quorum-loss: peer-lease        # fence: without masters, primaries refuse writes from the end of their leases on
# drain-timeout-millis: 5000        # how long a planned switch may keep a primary from writing

# hooks:                            # executables that the leader runs beside switches (docs/hooks.md); the same on every master
#   before: /etc/ha-arbiter/hooks/before-switch   # before a planned switch, which waits for it; as a failover begins
#   after: /etc/ha-arbiter/hooks/after-switch     # once the new primary takes writes, or the switch was given up
#   timeout-millis: 10000           # then it is killed
#   veto: true                      # a planned switch isn't made where 'before' fails
#   failover-wait-millis: 0         # the longest that a failover waits for 'before', at most 1000; 0: not at all

# console:                          # what every master serves to browsers (docs/console.md)
#   address: https://arbiter.db.example:7301      # one name for all masters; links are copied with it
#   links:                          # shown where their placeholders fit
#     Grafana: https://grafana.example/d/ha-arbiter?var-group={group}
#     Machine: https://inventory.example/hosts/{member}
#   clusters:                       # other clusters, whose groups the first page shows too (docs/clusters.md)
#     NAME: {masters: ["10.0.1.12:7301", "10.0.2.12:7301", "10.0.3.12:7301"]}

timing:
  profile: normal                   # fast (one LAN, processors to spare) | normal | wan (between regions); the same on agents and masters

dns:                                # leave the section out where the arbiter keeps no DNS; docs/dns.md
  # provider: rfc2136               # rfc2136 (BIND, Knot, PowerDNS) | powerdns-api | zone-file
  zone: db.example
  update-server: "10.0.9.53:53"     # the one server that takes updates; addresses only, no host names
  authoritative-servers: ["10.0.9.53:53", "10.0.9.54:53"]   # a switch is done when all of them show it
  key-file: /etc/ha-arbiter/zone-key.yaml   # 'user: KEY-NAME' and 'password: BASE64', readable by its owner only
  # algorithm: hmac-sha256
  # write-name: "{group}-rw"        # holds the primary's address
  # read-name: "{group}-ro"         # holds the healthy replicas' addresses
  # ttl-seconds: 1
  # read-max-lag-millis: 10000
  # timeout-millis: 1000            # the longest that an update or a read-back may take
  # verify-interval-millis: 30000   # how often served names are read back again

# dns:                              # provider powerdns-api has these in the stead of update-server, key-file and algorithm
#   provider: powerdns-api          # PowerDNS by its HTTP API, which can't hold off an older epoch that comes at the same moment
#   zone: db.example
#   api-server: "10.0.9.53:8081"
#   api-key-file: /etc/ha-arbiter/powerdns-key    # PowerDNS' api-key and nothing else, readable by its owner only
#   authoritative-servers: ["10.0.9.53:53", "10.0.9.54:53"]
#   api-server-id: localhost
#   ca-file: /etc/ha-arbiter/dns-ca.crt           # HTTPS, by a proxy whose certificate names the address; without it HTTP

# dns:                              # provider zone-file has these
#   provider: zone-file             # a file on this host: for dnsmasq, CoreDNS, or a zone file that includes it
#   zone: db.example
#   file: /var/lib/ha-arbiter/names/db.example    # what stands in it outside of the arbiter's block stays
#   format: zone                    # zone (records) | hosts (ADDRESS NAME)
#   soa: "ns1.db.example. hostmaster.db.example." # format zone: an SOA record first, whose serial number grows
#   reload-command: rndc reload db.example        # after each change, without a shell
#   reload-timeout-millis: 2000
#   authoritative-servers: ["10.0.9.53:53"]       # read back besides the file; may be left out

# dns:                              # instead of that: the masters answer for the zone themselves (docs/dns-server.md)
#   provider: embedded
#   zone: db.example
#   authoritative-servers: ["10.0.1.11:53", "10.0.2.11:53", "10.0.3.11:53", "10.0.9.53:53"]   # all masters, and servers that copy the zone
#   name-servers: {ns1: 10.0.1.11, ns2: 10.0.2.11, ns3: 10.0.3.11}   # the zone's NS records, with the addresses of those in the zone
#   # region-sites: {north: [site-a, site-b], south: [site-b, site-a]}   # readers are sent to the first of these with a healthy replica
#   server:                           # this master's own
#     listen: ["10.0.1.11:53"]
#     zones: {db.example: {transfer-keys: [copy], secondaries: [{address: "10.0.9.53:53", key: copy}]}}
#     keys: [{key-file: /etc/ha-arbiter/copy-key.yaml}]
#     # regions: [north, south]
#     # regions-file: /etc/ha-arbiter/regions   # lines of NETWORK REGION, such as 10.1.0.0/16 north

# tls:                              # mutual TLS with agents and between masters, and HTTPS; without it use loopback or a network of your own
#   certificate: /etc/ha-arbiter/m1.crt   # renewed files are taken without a restart
#   key: /etc/ha-arbiter/m1.key
#   ca: /etc/ha-arbiter/ca.crt
#   revoked-serials-file: /etc/ha-arbiter/revoked-serials # serial numbers of certificates that count no more, one a line; may be empty
#   # master-name: "ha-arbiter://{cluster}/master/{name}"          # which name in a certificate makes a master,
#   # agent-name: "ha-arbiter://{cluster}/agent/{group}/{member}"  # and which the agent of a member; the same on masters and agents
#   verify-host: true

# access:                           # who may do what at the admin port (docs/security.md); must be there with tls. Without tls whoever
#                                   # reaches the port may do all
#   certificates: {alice: admin, "OU=dba": operator, prometheus: viewer}   # by a name in the certificate, or its unit
#   tokens-file: /etc/ha-arbiter/tokens   # lines of NAME ROLE SHA256-OF-TOKEN, readable by its owner only; changes count at once
#   anonymous-metrics: false        # true: /metrics is for everybody, as /health and /leader always are
