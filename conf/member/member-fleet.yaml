# The member service with 1,000 groups in two data centres: member --config member-fleet.yaml serve (docs/member-service/deploy.md)

listen: "10.0.1.80:8080"
tls: {certificate: member.crt, key: member.key, ca: member-ca.crt}   # HTTPS, which protects the callers' tokens
allowed-hosts: [members.example]    # host names that clients use, in addition to IP addresses
shutdown-delay-millis: 5000         # keeps serving after SIGTERM, until load balancers and DNS have dropped the instance
masters: ["10.0.1.11:7601", "10.0.2.11:7601", "10.0.3.11:7601"]   # they announce each group's primary
# cluster-pin: "..."                # authenticates them: the haCluster of 'hactl group show GROUP'
credentials-file: member-credentials.yaml
ca-file: ca.crt                     # the CA of the database servers
connections: 4                      # maximum per group; 20 requests per second need less than one

# 'count' and 'schemas' determine where data is stored. Neither can be changed later.
series:                             # groups whose names differ by a number, 000 to 999 here; they share the 4096 buckets of keys
  count: 1000
  writes: members-{}-rw.db.example  # {} is the number
  reads: members-{}-near.db.example # replicas in this site, read before the primary: a traffic class (hactl traffic-class set)
  port: 3306
  schemas: 1                        # per group; the first is named member_0

reads:
  max-staleness-millis: 5000        # a source that is further behind is skipped
  outage-staleness-millis: 600000   # the bound while the member's group is down or slow
  local-networks: [10.0.1.0/24]     # queries to other addresses are counted as remote

site: north
caches:                             # optional: ca-file, sentinel-credentials-file, sentinel-ca-file
  north: {sentinels: ["10.0.1.11:26379", "10.0.2.11:26379", "10.0.3.11:26379"], group: cache-north, credentials-file: cache-credentials.yaml}
  south: {sentinels: ["10.0.1.11:26379", "10.0.2.11:26379", "10.0.3.11:26379"], group: cache-south, credentials-file: cache-credentials.yaml}

streams:                            # one per site, each with every change; or a single 'stream'. Optional: credentials-file, ca-file
  north: {name-servers: ["10.0.1.21:9876"], topic: members}
  south: {name-servers: ["10.0.2.21:9876"], topic: members}

search:
  reads: members-search.db.example:9200       # the arbiter's DNS name for the primary cluster
  shards: 12                                  # for the index that 'member schema' creates; keep each below 50 GB, and use a multiple of the data nodes
  shards-per-node: 12                         # maximum per node, including replica shards; spreads them evenly
  clusters:
    north: {nodes: ["10.0.1.31:9200", "10.0.1.32:9200"]}
    south: {nodes: ["10.0.2.31:9200", "10.0.2.32:9200"]}
    market: {nodes: ["10.0.1.41:9200"]}

audit:
  max-accounts: 10                  # report members with more accounts
  max-former-members: 2             # report accounts that more members unbound in 30 days
  threads: 4                        # shards that each instance audits at a time
  rows-per-second: 20000            # the limit of each instance

# Requests per second on each instance. SIGHUP reloads both sections (docs/member-service/rate-limits.md).
rate-limits: {total: 20000, per-subject: 20, anonymous: 0} # all callers; one caller on one member or account; without a token
callers:                            # each sends 'Authorization: Bearer TOKEN'
  orders: {token-file: orders.token, rate: 15000, reserved: 10000}   # no other caller can use the reserved share of the total
  marketing: {token-file: marketing.token, rate: 300, search: "marketing.db.example:9200"}   # its searches go to the cluster 'market', isolated from other callers
