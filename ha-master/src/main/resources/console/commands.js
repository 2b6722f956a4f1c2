// @ts-check
// The commands that the console offers. To add one, add an entry here and a button in the relevant view.

/**
 * @typedef {object} Subject the target of a command; the whole fleet if empty
 * @property {string} [group] a database group or an endpoint group
 * @property {string} [member] of the group
 * @property {string} [site]
 * @property {string} [name] of a master, a traffic class or DNS records
 * @property {number} [epoch] the group's epoch as displayed
 * @property {number} [id] of the change to undo
 * @property {string} [role] the role that this undo requires
 * @property {string[]} [restores] the subject and the values that this undo changes
 * @property {Record<string, any>} [values] the initial values of the dialog's fields
 *
 * @typedef {object} Field
 * @property {string} label
 * @property {string} [value] the initial value
 * @property {string[]} [choices] the choices
 * @property {'number' | 'datetime-local' | 'lines'} [type]
 * @property {boolean} [optional]
 *
 * @typedef {object} CommandSpec
 * @property {string} title
 * @property {string} [description] the description, for commands without a switch plan
 * @property {(subject: Subject, values: any) => any[]} hactl the arguments of the equivalent hactl command
 * @property {(subject: Subject, values: any) => object} [body] the command-specific request fields
 * @property {Record<string, Field>} [fields]
 * @property {'switchover' | 'failover'} [plan] the kind of plan to request
 * @property {string} [moves] the state of the site's groups that the command would move
 * @property {boolean} [dangerous] the target's name must be typed
 * @property {boolean} [loss] a loss of acknowledged writes can be accepted
 * @property {boolean} [expectedEpoch] the masters reject it if the group has switched meanwhile
 * @property {boolean} [noDryRun] the command has no dry run
 */

const HOUR_MILLIS = 3_600_000;
const option = (name, value) => value ? [name, value] : [];
const list = (text, separator) => text.split(separator).map(item => item.trim()).filter(Boolean);
const withSubject = (...command) => subject => [...command, subject.group, subject.member, subject.site];
const scope = subject => subject.site ? ['--site', subject.site] : [subject.group ?? '--fleet'];
const records = (values, set) => ({records: {name: values.name, type: values.type, region: values.region, ttlSeconds: set ? Number(values.ttl) : 0, values: set ? list(values.lines, '\n') : []}});
const SITE_MOVE = {
  fields: {parallel: {label: 'Maximum concurrent switchovers', type: 'number', value: '4'}},
  body: (subject, values) => ({site: {name: subject.site, parallel: Number(values.parallel)}}), dangerous: true};
const MASTER_COMMAND = {body: (_, values) => ({member: values.raft}), noDryRun: true};

/** @type {Record<string, CommandSpec>} */
export const COMMANDS = {
  switchover: {title: 'Switch over', plan: 'switchover', expectedEpoch: true,
    fields: {at: {label: 'Start time in UTC (empty: now)', type: 'datetime-local', optional: true}},
    body: (_, {to, at}) => at ? {member: to, scheduledAtMillis: Date.parse(`${at}Z`), expectedEpoch: 0} : {},
    hactl: (subject, {to, at}) => ['switchover', subject.group, ...option('--to', to), ...option('--at', at && `${at}Z`)]},
  'cancel-switchover': {title: 'Cancel switchover', description: 'Cancels the scheduled switchover.', hactl: subject => ['switchover', subject.group, '--cancel']},
  failover: {title: 'Fail over', plan: 'failover', dangerous: true, loss: true, expectedEpoch: true,
    hactl: (subject, {to}) => ['failover', subject.group, ...option('--to', to)]},
  promote: {title: 'Promote', description: 'Makes this member the primary: by switchover if the primary is healthy, otherwise by failover.', loss: true, expectedEpoch: true, hactl: withSubject('promote')},
  pause: {title: 'Pause', description: 'Suspends all automatic actions, including failover, until the pause ends. Commands still work.',
    fields: {hours: {label: 'Duration in hours (empty: unlimited)', type: 'number', value: '1', optional: true}},
    body: (_, {hours}) => ({durationMillis: hours * HOUR_MILLIS}), hactl: (subject, {hours}) => ['pause', ...scope(subject), ...option('--for', hours && `${hours}h`)]},
  resume: {title: 'Resume', description: 'Resumes automatic actions, including failover.', hactl: subject => ['resume', ...scope(subject)]},
  drill: {title: 'Run drill', description: 'Runs a switchover to verify that another member can take over.', hactl: withSubject('drill')},
  'drill-kill': {title: 'Run kill drill', description: "Kills the primary's server to simulate a crash. Its service manager must restart it.", dangerous: true, expectedEpoch: true, hactl: subject => ['drill', subject.group, '--kill']},
  'clear-cooldown': {title: 'Clear cooldown', description: "Ends the group's failover cooldown.", hactl: withSubject('clear-cooldown')},
  undo: {title: 'Undo', description: 'Restores the values from before this change. The undo of a switchover is a switchover back.',
    body: subject => ({id: subject.id}), hactl: subject => ['undo', subject.id]},
  'mark-release': {title: 'Mark release', description: 'Adds a release marker to the changes and the audit log. Nothing else changes.',
    fields: {name: {label: 'Name of the release'}, group: {label: 'Group (empty: all)', optional: true}},
    body: (_, {name, group}) => ({name, group}), hactl: (_, {name, group}) => ['mark', name, ...option('--group', group)]},
  freeze: {title: 'Freeze changes', description: 'Rejects planned changes, switchovers and drills in all groups. Failovers, undos and recovery commands still work.',
    fields: {hours: {label: 'Duration in hours (empty: unlimited)', type: 'number', value: '24', optional: true}},
    body: (_, {hours}) => ({durationMillis: hours * HOUR_MILLIS}), hactl: (_, {hours}) => ['freeze', ...option('--for', hours && `${hours}h`)]},
  unfreeze: {title: 'End freeze', description: 'Allows planned changes, switchovers and drills again.', hactl: () => ['unfreeze']},
  'start-downtime': {title: 'Start downtime', description: "During the downtime, the replica is not promoted, receives no read traffic and raises no alerts.",
    fields: {hours: {label: 'Duration in hours', type: 'number', value: '1'}},
    body: (_, {hours}) => ({durationMillis: hours * HOUR_MILLIS}), hactl: (subject, {hours}) => ['downtime', subject.group, subject.member, '--for', `${hours}h`]},
  'end-downtime': {title: 'End downtime', description: 'Returns the replica to normal operation.', hactl: subject => ['downtime', subject.group, subject.member, '--end']},
  fence: {title: 'Fence', description: "Takes the replica out of service: it stops replicating and is not promoted until you unfence it.", dangerous: true, expectedEpoch: true, hactl: withSubject('fence')},
  unfence: {title: 'Unfence', description: "The replica resumes replication once its history is verified to be contained in the primary's.", hactl: withSubject('unfence')},
  rebuild: {title: 'Rebuild', description: "Replaces this member's data with a clone of another member. Errant transactions are exported to a file first, unless its binary logs no longer have them.", dangerous: true, expectedEpoch: true, hactl: withSubject('rebuild')},
  evacuate: {title: 'Evacuate', moves: 'here', ...SITE_MOVE, hactl: (subject, {parallel}) => ['evacuate', subject.site, '--parallel', parallel]},
  failback: {title: 'Fail back', moves: 'left', ...SITE_MOVE, hactl: (subject, {parallel}) => ['failback', subject.site, '--parallel', parallel]},
  'stop-evacuation': {title: 'Stop', hactl: withSubject('evacuate', '--stop')},
  'end-evacuation': {title: 'End evacuation', description: 'Ends the evacuation without failback. Groups that have moved stay where they are.', hactl: withSubject('failback', '--stay')},
  'repair-dns': {title: 'Republish all records', description: 'Republishes the DNS records of all groups to every authoritative server, regardless of its last known state.', noDryRun: true, hactl: withSubject('dns', 'repair')},
  'drain-endpoint': {title: 'Drain', description: 'Stops sending clients to the endpoint, even if it is healthy.', hactl: withSubject('endpoint', 'drain')},
  'undrain-endpoint': {title: 'Undrain', description: 'Sends clients to the endpoint again while it is healthy.', hactl: withSubject('endpoint', 'undrain')},
  'override-endpoint': {title: 'Override', description: 'Keeps the endpoint in its current state, regardless of health checks.', hactl: withSubject('endpoint', 'override')},
  'clear-endpoint-override': {title: 'Clear override', description: 'Clears the override. Health checks determine again whether the endpoint receives clients.', hactl: withSubject('endpoint', 'override', '--clear')},

  'set-policy': {title: 'Change settings', description: 'Changes the policy of the group, effective immediately.',
    fields: {
      durability: {label: 'Durability', choices: ['lossless', 'bounded', 'available']},
      lag: {label: 'For bounded: maximum candidate lag in ms', type: 'number', optional: true},
      priority: {label: 'Priority: 1 is switched first, 9 last', type: 'number'},
      drills: {label: 'Drills', choices: ['none', 'switchover', 'kill']},
      rebuild: {label: 'Rebuild of diverged members', choices: ['manual', 'automatic']},
      survive: {label: 'Must survive', choices: ['auto', 'host', 'site']},
      sitePolicy: {label: 'Site policy', choices: ['any', 'prefer-same', 'same-only']},
      catchUp: {label: 'Catch-up timeout in ms', type: 'number'}},
    body: (_, {durability, lag, priority, drills, rebuild, survive, sitePolicy, catchUp}) => ({policy: {durability, priority: Number(priority), drills, rebuild, survive, sitePolicy, catchUpTimeoutMillis: Number(catchUp), ...durability === 'bounded' && lag && {maxLagMillis: Number(lag)}}}),
    hactl: (subject, {durability, lag, priority, drills, rebuild, survive, sitePolicy, catchUp}) => ['group', 'set', subject.group, '--durability', durability, ...option('--max-lag-millis', durability === 'bounded' && lag), '--priority', priority, '--drills', drills, '--rebuild', rebuild, '--survive', survive, '--site-policy', sitePolicy, '--catch-up-timeout-millis', catchUp]},
  'set-traffic-class': {title: 'Set traffic class', description: 'Gives a class of clients its own DNS name.',
    fields: {name: {label: 'Name'}, target: {label: 'Resolves to', choices: ['replicas', 'primary', 'members']}, pins: {label: 'For members: comma-separated names', optional: true},
      fallback: {label: 'For members: fallback if none is healthy', choices: ['none', 'replicas', 'any']}},
    body: (_, {name, target, pins, fallback}) => ({trafficClass: {name, target, pins: target === 'members' ? list(pins, ',') : [], fallback: target === 'members' ? fallback : ''}}),
    hactl: (subject, {name, target, pins, fallback}) => ['traffic-class', 'set', subject.group, name, ...target === 'members' ? ['--pin', list(pins, ',').join(), '--fallback', fallback] : ['--follow', target]]},
  'remove-traffic-class': {title: 'Remove traffic class', description: 'Removes the DNS name of the class. Clients that still use it cannot connect.', dangerous: true,
    body: subject => ({trafficClass: {name: subject.name, target: '', pins: [], fallback: ''}}), hactl: subject => ['traffic-class', 'remove', subject.group, subject.name]},
  'remove-member': {title: 'Remove', description: 'Removes a permanently decommissioned replica from the group.', dangerous: true, hactl: withSubject('member', 'remove')},
  'confirm-addresses': {title: 'Confirm new addresses', description: 'Directs replicas and clients to these addresses. Verify that the servers have actually moved.', dangerous: true,
    body: (_, {changes}) => ({changes}), hactl: (subject, {changes}) => ['member', 'confirm-address', subject.group, ...changes.map(({member, to}) => `${member}=${to}`)]},
  'delete-group': {title: 'Delete group', description: 'Deletes a permanently decommissioned group and its DNS records. Its audit log is kept.', dangerous: true, hactl: withSubject('group', 'forget')},
  'set-records': {title: 'Set records', description: 'Replaces all records with the same name, type and region.',
    fields: {name: {label: 'Name, relative to the zone'}, type: {label: 'Type', choices: ['A', 'AAAA', 'CNAME', 'SRV', 'TXT']}, lines: {label: 'Values, one per line', type: 'lines'},
      ttl: {label: 'TTL in seconds', type: 'number', value: '60'}, region: {label: 'Region (empty: all)', optional: true}},
    body: (_, values) => records(values, true),
    hactl: (_, {name, type, lines, ttl, region}) => ['dns', 'set', name, type, ...list(lines, '\n'), '--ttl', ttl, ...option('--region', region)]},
  'remove-records': {title: 'Remove records', description: 'Removes these records from the zone.', dangerous: true,
    body: (_, values) => records(values, false), hactl: (_, {name, type, region}) => ['dns', 'remove', name, type, ...option('--region', region)]},
  'set-endpoints': {title: 'Set endpoints', description: 'The name resolves to the endpoints that pass the health check.',
    fields: {name: {label: 'Name, relative to the zone'}, json: {label: 'Settings, in JSON', type: 'lines'}},
    body: (_, {name, json}) => ({group: name, endpoints: JSON.parse(json)}), hactl: (_, {name}) => ['endpoint', 'set', name, '--file', 'FILE']},
  'remove-endpoints': {title: 'Remove endpoint group', description: 'Removes the endpoint group and its DNS name.', dangerous: true, hactl: withSubject('endpoint', 'remove')},
  'transfer-leader': {title: 'Transfer leadership', description: 'Makes this master the leader. Failover and switchover are briefly unavailable.', ...MASTER_COMMAND, hactl: subject => ['master', 'transfer-leader', subject.name]},
  'add-master': {title: 'Add master', description: 'Adds a master that was started with join: true. It receives the log and becomes a voter.', ...MASTER_COMMAND, dangerous: true,
    fields: {raft: {label: 'Raft address, HOST:PORT'}}, hactl: (_, {raft}) => ['master', 'add', raft]},
  'remove-master': {title: 'Remove', description: 'Removes this master from the arbiter cluster. A smaller cluster may tolerate fewer failures.', ...MASTER_COMMAND, dangerous: true, hactl: subject => ['master', 'remove', subject.name]},
};
