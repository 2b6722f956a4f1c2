# What groups promise, as files under version control: hactl group apply -f groups.yaml --dry-run, then with --reason "..."
# Every key there is; a key that isn't known is refused, and all mistakes are reported at once. What isn't given stays as it is.

defaults:                           # of all groups of this file that don't say otherwise; may be left out
  durability: lossless              # lossless | bounded | available (docs/guarantees.md)
  on-no-sync-replica: wait          # lossless, and nobody is left to acknowledge: wait | degrade | block
  priority: 5                       # when many must switch at once: 1 before all others to 9 after them
  drills: none                      # what hactl drill may do: none | switchover | kill (the primary's server)

groups:                             # by name; they must be adopted. Groups that aren't named here stay as they are
  members-0001: {priority: 1}
  sessions:
    durability: bounded             # needs one of the two limits; 0 for none
    max-lag-millis: 10000           # nobody is promoted by itself who lacks more than what was written in this time,
    max-lag-transactions: 0         # or more than so many transactions (of Redis bytes)
  search:
    traffic-classes:                # where it is given, these are all traffic classes of the group; {} for none
      reports: {follow: replicas}   # primary | replicas
      marketing: {pin: [search-3], fallback: replicas}    # none | replicas | any
