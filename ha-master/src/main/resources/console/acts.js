// @ts-check
// The commands that the console offers. To add one, add an entry here and a button in the relevant view.

/**
 * @typedef {object} About the target of a command; the whole fleet if empty
 * @property {string} [group] a database group or an endpoint group
 * @property {string} [member] of the group
 * @property {string} [site]
 * @property {string} [name] of a master, a traffic class or DNS records
 * @property {number} [epoch] the group's epoch as displayed; for a note, the switch's epoch
 * @property {Record<string, any>} [values] the initial values of the dialog's fields
 *
 * @typedef {object} Field
 * @property {string} label
 * @property {string} [value] the initial value
 * @property {string[]} [of] the choices
 * @property {'number' | 'datetime-local' | 'lines'} [type]
 * @property {boolean} [optional]
 *
 * @typedef {object} Kind
 * @property {string} title
 * @property {string} [does] the description, for commands without a switch plan
 * @property {(about: About, values: any) => any[]} hactl the arguments of the equivalent hactl command
 * @property {(about: About, values: any) => object} [more] the command-specific request fields
 * @property {Record<string, Field>} [fields]
 * @property {'switchover' | 'failover'} [plan] the kind of plan to request
 * @property {string} [moves] the state of the site's groups that the command would move
 * @property {boolean} [typed] the target's name must be typed
 * @property {boolean} [loss] a loss of acknowledged writes can be accepted
 * @property {boolean} [expectedEpoch] the masters reject it if the group has switched meanwhile
 * @property {boolean} [unjudged] the command has no dry run
 */

const HOUR_MILLIS = 3_600_000;
const option = (name, value) => value ? [name, value] : [];
const list = (text, between) => text.split(between).map(each => each.trim()).filter(Boolean);
const plain = (...command) => about => [...command, about.group, about.member, about.site];
const scope = about => about.site ? ['--site', about.site] : [about.group ?? '--fleet'];
const records = (values, set) => ({records: {name: values.name, type: values.type, region: values.region, ttlSeconds: set ? Number(values.ttl) : 0, values: set ? list(values.lines, '\n') : []}});
const moving = {
  fields: {parallel: {label: 'Maximum concurrent switchovers', type: 'number', value: '4'}},
  more: (about, values) => ({site: {name: about.site, parallel: Number(values.parallel)}}), typed: true};
const ofMaster = {more: (_, values) => ({member: values.raft}), unjudged: true};

/** @type {Record<string, Kind>} */
export const ACTS = {
  switchover: {title: 'Switch over', plan: 'switchover', expectedEpoch: true,
    fields: {at: {label: 'When, in UTC (empty: now)', type: 'datetime-local', optional: true}},
    more: (_, {to, at}) => at ? {member: to, scheduledAtMillis: Date.parse(`${at}Z`), expectedEpoch: 0} : {},
    hactl: (about, {to, at}) => ['switchover', about.group, ...option('--to', to), ...option('--at', at && `${at}Z`)]},
  'cancel-switchover': {title: 'Cancel the switchover', does: 'Cancels the scheduled switchover.', hactl: about => ['switchover', about.group, '--cancel']},
  failover: {title: 'Fail over', plan: 'failover', typed: true, loss: true, expectedEpoch: true,
    hactl: (about, {to}) => ['failover', about.group, ...option('--to', to)]},
  promote: {title: 'Promote', does: 'Makes this member the primary: by switchover if the primary is healthy, otherwise by failover.', loss: true, expectedEpoch: true, hactl: plain('promote')},
  pause: {title: 'Pause', does: 'Suspends all automatic actions, including failover, until the pause ends. Commands still work.',
    fields: {hours: {label: 'Duration in hours (empty: unlimited)', type: 'number', value: '1', optional: true}},
    more: (_, {hours}) => ({durationMillis: hours * HOUR_MILLIS}), hactl: (about, {hours}) => ['pause', ...scope(about), ...option('--for', hours && `${hours}h`)]},
  resume: {title: 'Resume', does: 'Resumes automatic actions, including failover.', hactl: about => ['resume', ...scope(about)]},
  drill: {title: 'Drill', does: 'Runs a switchover to verify that another member can take over.', hactl: plain('drill')},
  'drill-kill': {title: 'Kill drill', does: "Kills the primary's server to simulate a crash. Its service manager must restart it.", typed: true, expectedEpoch: true, hactl: about => ['drill', about.group, '--kill']},
  ack: {title: 'Acknowledge', does: "Acknowledges the group's failovers and clears the failover cooldown.", hactl: plain('ack')},
  note: {title: 'Add a note', does: 'Records the reason as a note on this switch, under your name. Nothing else changes.',
    more: about => ({epoch: about.epoch}), hactl: about => ['note', about.group, '--switch', about.epoch]},
  'start-downtime': {title: 'Start downtime', does: "During the downtime, the replica is not promoted, receives no read traffic and raises no alerts.",
    fields: {hours: {label: 'Duration in hours', type: 'number', value: '1'}},
    more: (_, {hours}) => ({durationMillis: hours * HOUR_MILLIS}), hactl: (about, {hours}) => ['downtime', about.group, about.member, '--for', `${hours}h`]},
  'end-downtime': {title: 'End downtime', does: 'Returns the replica to normal operation.', hactl: about => ['downtime', about.group, about.member, '--end']},
  fence: {title: 'Fence', does: "Takes the replica out of service: it stops replicating and is not promoted until you unfence it.", typed: true, expectedEpoch: true, hactl: plain('fence')},
  unfence: {title: 'Unfence', does: "The replica resumes replication once its history is verified to be contained in the primary's.", hactl: plain('unfence')},
  rebuild: {title: 'Rebuild', does: "Replaces this member's data with a clone of another member. Errant transactions are exported to a file first.", typed: true, expectedEpoch: true, hactl: plain('rebuild')},
  evacuate: {title: 'Evacuate', moves: 'here', ...moving, hactl: (about, {parallel}) => ['evacuate', about.site, '--parallel', parallel]},
  failback: {title: 'Fail back', moves: 'left', ...moving, hactl: (about, {parallel}) => ['failback', about.site, '--parallel', parallel]},
  'stop-evacuation': {title: 'Stop', hactl: plain('evacuate', '--stop')},
  'end-evacuation': {title: 'End the evacuation', does: 'Ends the evacuation without failback. Groups that have moved stay where they are.', hactl: plain('failback', '--stay')},
  'repair-dns': {title: 'Republish all records', does: 'Republishes the DNS records of all groups to every authoritative server, regardless of its last known state.', unjudged: true, hactl: plain('dns', 'repair')},
  'drain-endpoint': {title: 'Drain', does: 'Stops sending clients to the endpoint, even if it is healthy.', hactl: plain('endpoint', 'drain')},
  'undrain-endpoint': {title: 'Undrain', does: 'Sends clients to the endpoint again while it is healthy.', hactl: plain('endpoint', 'undrain')},
  'override-endpoint': {title: 'Hold', does: 'Keeps the endpoint in its current state, regardless of health checks.', hactl: plain('endpoint', 'override')},
  'clear-endpoint-override': {title: 'Release', does: 'Clears the override. Health checks determine again whether the endpoint receives clients.', hactl: plain('endpoint', 'override', '--clear')},

  'set-policy': {title: 'Change settings', does: 'Changes the policy of the group, effective immediately.',
    fields: {
      durability: {label: 'Durability', of: ['lossless', 'bounded', 'available']},
      lag: {label: 'For bounded: maximum candidate lag in ms', type: 'number', optional: true},
      priority: {label: 'Priority: 1 is switched first, 9 last', type: 'number'},
      drills: {label: 'Drills', of: ['none', 'switchover', 'kill']}},
    more: (_, {durability, lag, priority, drills}) => ({policy: {durability, priority: Number(priority), drills, ...durability === 'bounded' && lag && {maxLagMillis: Number(lag)}}}),
    hactl: (about, {durability, lag, priority, drills}) => ['group', 'set', about.group, '--durability', durability, ...option('--max-lag-millis', durability === 'bounded' && lag), '--priority', priority, '--drills', drills]},
  'set-traffic-class': {title: 'Set a traffic class', does: 'Gives a class of clients its own DNS name.',
    fields: {name: {label: 'Name'}, target: {label: 'Resolves to', of: ['replicas', 'primary', 'members']}, pins: {label: 'For members: comma-separated names', optional: true},
      fallback: {label: 'For members: fallback if none is healthy', of: ['none', 'replicas', 'any']}},
    more: (_, {name, target, pins, fallback}) => ({trafficClass: {name, target, pins: target === 'members' ? list(pins, ',') : [], fallback: target === 'members' ? fallback : ''}}),
    hactl: (about, {name, target, pins, fallback}) => ['traffic-class', 'set', about.group, name, ...target === 'members' ? ['--pin', list(pins, ',').join(), '--fallback', fallback] : ['--follow', target]]},
  'remove-traffic-class': {title: 'Remove the class', does: 'Removes the DNS name of the class. Clients that still use it cannot connect.', typed: true,
    more: about => ({trafficClass: {name: about.name, target: '', pins: [], fallback: ''}}), hactl: about => ['traffic-class', 'remove', about.group, about.name]},
  'remove-member': {title: 'Remove', does: 'Removes a permanently decommissioned replica from the group.', typed: true, hactl: plain('member', 'remove')},
  'confirm-addresses': {title: 'Confirm new addresses', does: 'Directs replicas and clients to these addresses. Verify that the servers have actually moved.', typed: true,
    more: (_, {changes}) => ({changes}), hactl: (about, {changes}) => ['member', 'confirm-address', about.group, ...changes.map(({member, to}) => `${member}=${to}`)]},
  'delete-group': {title: 'Forget', does: 'Deletes a permanently decommissioned group and its DNS records. Its audit log is kept.', typed: true, hactl: plain('group', 'forget')},
  'set-records': {title: 'Set records', does: 'Replaces all records with the same name, type and region.',
    fields: {name: {label: 'Name, relative to the zone'}, type: {label: 'Type', of: ['A', 'AAAA', 'CNAME', 'SRV', 'TXT']}, lines: {label: 'Values, one per line', type: 'lines'},
      ttl: {label: 'TTL in seconds', type: 'number', value: '60'}, region: {label: 'Region (empty: all)', optional: true}},
    more: (_, values) => records(values, true),
    hactl: (_, {name, type, lines, ttl, region}) => ['dns', 'set', name, type, ...list(lines, '\n'), '--ttl', ttl, ...option('--region', region)]},
  'remove-records': {title: 'Remove records', does: 'Removes these records from the zone.', typed: true,
    more: (_, values) => records(values, false), hactl: (_, {name, type, region}) => ['dns', 'remove', name, type, ...option('--region', region)]},
  'set-endpoints': {title: 'Set endpoints', does: 'The name resolves to the endpoints that pass the health check.',
    fields: {name: {label: 'Name, relative to the zone'}, json: {label: 'Settings, in JSON', type: 'lines'}},
    more: (_, {name, json}) => ({group: name, endpoints: JSON.parse(json)}), hactl: (_, {name}) => ['endpoint', 'set', name, '--file', 'FILE']},
  'remove-endpoints': {title: 'Remove the group', does: 'Removes the endpoint group and its DNS name.', typed: true, hactl: plain('endpoint', 'remove')},
  'transfer-leader': {title: 'Transfer leadership', does: 'Makes this master the leader. Failover and switchover are briefly unavailable.', ...ofMaster, hactl: about => ['master', 'transfer-leader', about.name]},
  'add-master': {title: 'Add a master', does: 'Adds a master that was started with join: true. It receives the log and becomes a voter.', ...ofMaster, typed: true,
    fields: {raft: {label: 'Raft address, HOST:PORT'}}, hactl: (_, {raft}) => ['master', 'add', raft]},
  'remove-master': {title: 'Remove', does: 'Removes this master from the arbiter cluster. A smaller cluster may tolerate fewer failures.', ...ofMaster, typed: true, hactl: about => ['master', 'remove', about.name]},
};
