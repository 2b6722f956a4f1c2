# One master: scripts/ha-master --config ha-master.yaml
# The common settings. For all keys and defaults, see docs/reference/configuration.md (/usr/share/doc/ha-arbiter-master).
# Relative paths are resolved against this file's directory.

cluster-id: members-eu              # the same on every master; data and masters with another ID are rejected
name: m1                            # this master, one of the masters below

masters:                            # all 1, 3 or 5 voters, the same on each master; 'site' lets forecasts count them
  m1: {raft: "10.0.1.11:7101", agents: "10.0.1.11:7201", admin: "10.0.1.11:7301", site: north}
  m2: {raft: "10.0.2.11:7101", agents: "10.0.2.11:7201", admin: "10.0.2.11:7301", site: south}
  m3: {raft: "10.0.3.11:7101", agents: "10.0.3.11:7201", admin: "10.0.3.11:7301", site: west}
#   add  sentinel: "10.0.1.11:26379"  to a master to serve Redis Sentinel clients there (docs/how-to/redis-sentinel.md)
# sentinel-credentials-file: /etc/ha-arbiter/sentinel-credentials.yaml   # 'user:' and 'password:' required from these clients
# sentinel-tls: true                # these clients must use TLS; requires the line above and a 'tls' section
# join: true                        # start empty and wait for 'hactl master add'

data-directory: /var/lib/ha-arbiter/master/raft
audit-file: /var/lib/ha-arbiter/master/audit.jsonl
# backup:                           # scheduled backups of the masters' state; copy them to another host (docs/how-to/manage-masters.md)
#   directory: /var/lib/ha-arbiter/master/raft-backups
#   interval-seconds: 3600          # 0 turns them off
#   keep: 48

# adoption: manual                  # a new group is only observed until 'hactl adopt'; automatic: it is adopted without a command
durability: lossless                # lossless | bounded | available; for newly adopted groups ('hactl group set' changes existing ones)
# on-no-sync-replica: wait          # lossless, with no sync replica left: wait | degrade (writes continue, no automatic failover) | block
# survive: auto                     # host | site | auto: site if the members are in several (docs/how-to/survive-site-loss.md)
# site-policy: any                  # where the next primary may be: any | prefer-same | same-only (docs/how-to/choose-primary.md)
# catch-up-timeout-millis: 5000     # how long a failover waits for a preferred replica that is behind
# sync-replica-timeout-millis: 10000 # how long commits wait for a sync replica before that applies
# max-lag-millis: 5000              # bounded: a replica is not promoted automatically if it is further behind than this time,
# max-lag-transactions: 0           # or than this many transactions; 0 for no limit, but one limit is required
# redis:                            # Redis acknowledges without waiting for replicas, so its groups can only be bounded or available
#   durability: bounded             # bounded: writes are rejected while no replica is attached, and a failover loses at most
#   max-lag-millis: 10000           # what was written in this time,
#   max-lag-transactions: 0         # or this many bytes of the replication stream
#   on-no-sync-replica: degrade     # with no replica attached: degrade (writes resume after sync-replica-timeout-millis) | wait (rejected)
# elasticsearch:                    # groups of clusters, fed by a message stream
#   durability: lossless            # a cluster is promoted only after it has applied the whole stream
# rebuild:                          # automatic rebuilds of MySQL and MariaDB members (docs/how-to/rebuild-member.md)
#   policy: manual                  # manual | automatic; for newly adopted groups. Default: automatic if the group must survive a site
#   max-concurrent: 4               # in the whole fleet
#   max-mib-per-second: 200         # of all of them together; 0 for no limit
# on-quorum-loss: peer-lease        # fence: without masters, primaries reject writes once their leases expire
# drain-timeout-millis: 5000        # how long a switchover may block writes

# reports:                          # scheduled reports (docs/how-to/reports.md); the same on every master
#   schedules: [weekly, monthly]
#   target: 99.99
#   mail: {server: "smtp.example.com:587", credentials-file: /etc/ha-arbiter/smtp.yaml, from: arbiter@example.com, to: [dba@example.com]}

# hooks:                            # executables that the leader runs before and after switches (docs/how-to/hooks.md); the same on every master
#   before: /etc/ha-arbiter/hooks/before-switch   # before a switchover, which waits for it, and when a failover begins
#   after: /etc/ha-arbiter/hooks/after-switch     # once the new primary is writable, or the switchover was aborted
#   timeout-millis: 10000           # a hook that takes longer is killed
#   veto: true                      # abort a switchover if 'before' fails
#   failover-wait-millis: 0         # how long a failover waits for 'before', at most 1000; 0 for no wait

# console:                          # the web console on every master (docs/how-to/console.md)
#   address: https://arbiter.db.example:7301      # one name for all masters; used in copied links
#   links:                          # shown next to the object that the placeholder names
#     Grafana: https://grafana.example/d/ha-arbiter?var-group={group}
#     Machine: https://inventory.example/hosts/{member}
#   clusters:                       # other arbiter clusters, whose groups the Fleet view also shows (docs/how-to/multi-cluster.md)
#     NAME: {masters: ["10.0.1.12:7301", "10.0.2.12:7301", "10.0.3.12:7301"]}

# log:                              # docs/how-to/logging.md
#   level: info                     # error | warning | info | debug
#   format: text                    # text | json (one object per line)

timing:
  profile: normal                   # fast (one LAN, spare CPU) | normal | wan (between regions); the same on agents and masters

dns:                                # omit this section if the arbiter manages no DNS records; docs/how-to/dns.md
  # provider: rfc2136               # rfc2136 (BIND, Knot, PowerDNS) | zone-file | embedded
  zone: db.example
  update-server: "10.0.9.53:53"     # the single server that receives updates; addresses only, no host names
  authoritative-servers: ["10.0.9.53:53", "10.0.9.54:53"]   # a switch is complete when all that respond return the new records
  key-file: /etc/ha-arbiter/zone-key.yaml   # 'user: KEY-NAME' and 'password: BASE64', readable by its owner only
  # algorithm: hmac-sha256
  # write-name: "{group}-rw"        # resolves to the primary
  # read-name: "{group}-ro"         # resolves to the healthy replicas
  # ttl-seconds: 1
  # read-max-lag-millis: 10000
  # timeout-millis: 1000            # timeout of an update or a verification
  # verify-interval-millis: 30000   # how often published records are verified

# dns:                              # for provider zone-file
#   provider: zone-file             # a file on this host: for dnsmasq, CoreDNS, or a zone file that includes it
#   zone: db.example
#   file: /var/lib/ha-arbiter/names/db.example    # text outside the arbiter's block is preserved
#   format: zone                    # zone (records) | hosts (ADDRESS NAME)
#   soa: "ns1.db.example. hostmaster.db.example." # format zone: write an SOA record first, with an increasing serial number
#   reload-command: rndc reload db.example        # after each change, without a shell
#   reload-timeout-millis: 2000
#   authoritative-servers: ["10.0.9.53:53"]       # optional; verified in addition to the file

# dns:                              # for the embedded DNS server (docs/how-to/embedded-dns-server.md)
#   provider: embedded
#   zone: db.example
#   authoritative-servers: ["10.0.1.11:53", "10.0.2.11:53", "10.0.3.11:53", "10.0.9.53:53"]   # all masters and secondaries
#   name-servers: {ns1: 10.0.1.11, ns2: 10.0.2.11, ns3: 10.0.3.11}   # the zone's NS records, with the addresses of those in the zone
#   # region-sites: {north: [site-a, site-b], south: [site-b, site-a]}   # readers are sent to the first of these with a healthy replica
#   server:                           # specific to this master
#     listen: ["10.0.1.11:53"]
#     zones: {db.example: {transfer-keys: [copy], secondaries: [{address: "10.0.9.53:53", key: copy}]}}
#     keys: [{key-file: /etc/ha-arbiter/copy-key.yaml}]
#     # regions: [north, south]
#     # regions-file: /etc/ha-arbiter/regions   # lines of NETWORK REGION, such as 10.1.0.0/16 north

tls:                                # mutual TLS with agents and between masters, and HTTPS; docs/how-to/security.md creates the files
  certificate: /etc/ha-arbiter/m1.crt   # renewed files are loaded without a restart
  key: /etc/ha-arbiter/m1.key
  ca: /etc/ha-arbiter/ca.crt
  revoked-serials-file: /etc/ha-arbiter/revoked-serials # serial numbers of revoked certificates, one per line; may be empty
  # master-name: "ha-arbiter://{cluster}/master/{name}"          # the names that identify the certificates of masters
  # agent-name: "ha-arbiter://{cluster}/agent/{group}/{member}"  # and of agents; the same on masters and agents
  # verify-host: true

access:                             # access control for the admin port; required with tls
  certificates: {alice: admin, "OU=dba": operator, prometheus: viewer}   # by a name in the certificate, or its organizational unit
  # tokens-file: /etc/ha-arbiter/tokens   # lines of NAME ROLE SHA256-OF-TOKEN, readable by its owner only; changes apply immediately
  # anonymous-metrics: false        # if true, /metrics and /v1/targets need no authentication

# allow-plaintext: true             # for a trial, instead of tls and access: every client that reaches a port controls all groups
