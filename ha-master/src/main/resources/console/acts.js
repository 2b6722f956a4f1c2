// @ts-check
// The acts that the console offers. A new one is an entry here, and a button where it belongs.

/**
 * @typedef {object} About what an act is for; the whole fleet where it names nothing
 * @property {string} [group] of databases, or of endpoints
 * @property {string} [member] of the group
 * @property {string} [site]
 * @property {string} [name] of a master, a traffic class or DNS records
 * @property {number} [epoch] the group's, as the page showed it; of a note, the switch's
 * @property {Record<string, any>} [values] what the dialog's fields begin with
 *
 * @typedef {object} Field
 * @property {string} label
 * @property {string} [value] at first
 * @property {string[]} [of] the choices
 * @property {'number' | 'datetime-local' | 'lines'} [type]
 * @property {boolean} [optional]
 *
 * @typedef {object} Kind
 * @property {string} title
 * @property {string} [does] what it does, where the masters make no plan of a switch
 * @property {(about: About, values: any) => any[]} hactl the words of the same command
 * @property {(about: About, values: any) => object} [more] the request's own fields
 * @property {Record<string, Field>} [fields]
 * @property {'switchover' | 'failover'} [plan] the kind of plan that the masters make of it
 * @property {string} [moves] the groups of a site that it would move: those in this state
 * @property {boolean} [typed] the object's name must be typed
 * @property {boolean} [loss] a loss of acknowledged writes can be accepted
 * @property {boolean} [expectedEpoch] the masters refuse it if the group has switched meanwhile
 * @property {boolean} [unjudged] the masters can't say beforehand what they would answer
 */

const HOUR_MILLIS = 3_600_000;
const option = (name, value) => value ? [name, value] : [];
const list = (text, between) => text.split(between).map(each => each.trim()).filter(Boolean);
const plain = (...command) => about => [...command, about.group, about.member, about.site];
const scope = about => about.site ? ['--site', about.site] : [about.group ?? '--fleet'];
const records = (values, set) => ({records: {name: values.name, type: values.type, region: values.region, ttlSeconds: set ? Number(values.ttl) : 0, values: set ? list(values.lines, '\n') : []}});
const moving = {
  fields: {parallel: {label: 'Groups on the move at the same time', type: 'number', value: '4'}},
  more: (about, values) => ({site: {name: about.site, parallel: Number(values.parallel)}}), typed: true};
const ofMaster = {more: (_, values) => ({member: values.raft}), unjudged: true};

/** @type {Record<string, Kind>} */
export const ACTS = {
  switchover: {title: 'Switch over', plan: 'switchover', expectedEpoch: true,
    fields: {at: {label: 'When, in UTC (empty: now)', type: 'datetime-local', optional: true}},
    more: (_, {to, at}) => at ? {member: to, scheduledAtMillis: Date.parse(`${at}Z`), expectedEpoch: 0} : {},
    hactl: (about, {to, at}) => ['switchover', about.group, ...option('--to', to), ...option('--at', at && `${at}Z`)]},
  'cancel-switchover': {title: 'Cancel the switch', does: "The scheduled switch isn't made.", hactl: about => ['switchover', about.group, '--cancel']},
  failover: {title: 'Fail over', plan: 'failover', typed: true, loss: true, expectedEpoch: true,
    hactl: (about, {to}) => ['failover', about.group, ...option('--to', to)]},
  promote: {title: 'Promote', does: 'This member becomes the primary: by a planned switch if the primary is well, otherwise by a failover.', loss: true, expectedEpoch: true, hactl: plain('promote')},
  pause: {title: 'Pause', does: 'The arbiter does nothing by itself until the pause ends, not even a failover. Commands still work.',
    fields: {hours: {label: 'Ends by itself after so many hours (empty: never)', type: 'number', value: '1', optional: true}},
    more: (_, {hours}) => ({durationMillis: hours * HOUR_MILLIS}), hactl: (about, {hours}) => ['pause', ...scope(about), ...option('--for', hours && `${hours}h`)]},
  resume: {title: 'Resume', does: 'The arbiter acts by itself again, and replaces primaries that are lost.', hactl: about => ['resume', ...scope(about)]},
  drill: {title: 'Drill', does: 'The group is switched over as planned, to prove that it can.', hactl: plain('drill')},
  'drill-kill': {title: 'Drill by a kill', does: "The primary's server is killed, as a fault would kill it. Its service manager must start it again.", typed: true, expectedEpoch: true, hactl: about => ['drill', about.group, '--kill']},
  ack: {title: 'Acknowledge', does: "The group's failovers are known. It needn't wait before the next one.", hactl: plain('ack')},
  note: {title: 'Add a note', does: 'The reason is kept with this switch, under your name. Nothing else changes.',
    more: about => ({epoch: about.epoch}), hactl: about => ['note', about.group, '--switch', about.epoch]},
  'start-downtime': {title: 'Work on it', does: "The replica isn't promoted, gets no readers, and raises no alert while you work on it.",
    fields: {hours: {label: 'Ends by itself after so many hours', type: 'number', value: '1'}},
    more: (_, {hours}) => ({durationMillis: hours * HOUR_MILLIS}), hactl: (about, {hours}) => ['downtime', about.group, about.member, '--for', `${hours}h`]},
  'end-downtime': {title: 'End the work', does: 'The replica counts as any other again.', hactl: about => ['downtime', about.group, about.member, '--end']},
  fence: {title: 'Fence', does: "The replica is out of service: it receives nothing, and isn't promoted until you unfence it.", typed: true, expectedEpoch: true, hactl: plain('fence')},
  unfence: {title: 'Unfence', does: "The replica follows the primary again, once its history is known to be a part of the primary's.", hactl: plain('unfence')},
  rebuild: {title: 'Rebuild', does: "A copy of another member replaces this member's data. What only this member has is saved to a file first.", typed: true, expectedEpoch: true, hactl: plain('rebuild')},
  evacuate: {title: 'Evacuate', moves: 'here', ...moving, hactl: (about, {parallel}) => ['evacuate', about.site, '--parallel', parallel]},
  failback: {title: 'Bring groups back', moves: 'left', ...moving, hactl: (about, {parallel}) => ['return', about.site, '--parallel', parallel]},
  'stop-evacuation': {title: 'Stop', hactl: plain('evacuate', '--stop')},
  'end-evacuation': {title: 'End the evacuation', does: 'The evacuation is over, and the groups that have left stay where they are.', hactl: plain('return', '--stay')},
  'repair-dns': {title: 'Write all names again', does: 'Every authoritative server gets the names of all groups again, whatever it showed last.', unjudged: true, hactl: plain('dns', 'repair')},
  'drain-endpoint': {title: 'Drain', does: 'No clients are sent there, however healthy it is.', hactl: plain('endpoint', 'drain')},
  'undrain-endpoint': {title: 'Undrain', does: 'Clients are sent there again while it is healthy.', hactl: plain('endpoint', 'undrain')},
  'override-endpoint': {title: 'Hold', does: 'The endpoint stays in or out as it is now, whatever the checks find.', hactl: plain('endpoint', 'hold')},
  'clear-endpoint-override': {title: 'Release', does: 'The checks decide again whether clients are sent there.', hactl: plain('endpoint', 'release')},

  'set-policy': {title: 'Change settings', does: 'The group promises this from now on.',
    fields: {
      durability: {label: 'Durability', of: ['lossless', 'bounded', 'available']},
      lag: {label: 'With bounded: a candidate may lack the writes of so many ms', type: 'number', optional: true},
      priority: {label: 'Priority: 1 is switched first, 9 last', type: 'number'},
      drills: {label: 'Drills', of: ['none', 'switchover', 'kill']}},
    more: (_, {durability, lag, priority, drills}) => ({policy: {durability, priority: Number(priority), drills, ...durability === 'bounded' && lag && {maxLagMillis: Number(lag)}}}),
    hactl: (about, {durability, lag, priority, drills}) => ['group', 'set', about.group, '--durability', durability, ...option('--max-lag-millis', durability === 'bounded' && lag), '--priority', priority, '--drills', drills]},
  'set-traffic-class': {title: 'Set a traffic class', does: 'A class of clients gets a DNS name of its own.',
    fields: {name: {label: 'Name'}, target: {label: 'Leads to', of: ['replicas', 'primary', 'members']}, pins: {label: 'With members: their names, with commas', optional: true},
      fallback: {label: 'With members: while none of them is well', of: ['none', 'replicas', 'any']}},
    more: (_, {name, target, pins, fallback}) => ({trafficClass: {name, target, pins: target === 'members' ? list(pins, ',') : [], fallback: target === 'members' ? fallback : ''}}),
    hactl: (about, {name, target, pins, fallback}) => ['class', 'set', about.group, name, ...target === 'members' ? ['--pin', list(pins, ',').join(), '--fallback', fallback] : ['--follow', target]]},
  'remove-traffic-class': {title: 'Remove the class', does: 'Its name leaves the DNS. Clients that still use it find no server.', typed: true,
    more: about => ({trafficClass: {name: about.name, target: '', pins: [], fallback: ''}}), hactl: about => ['class', 'remove', about.group, about.name]},
  'remove-member': {title: 'Remove', does: 'The arbiter forgets a replica that is gone for good.', typed: true, hactl: plain('member', 'remove')},
  'confirm-addresses': {title: 'Confirm new addresses', does: 'Replicas and clients are sent to these addresses. Check that the servers have really moved there.', typed: true,
    more: (_, {changes}) => ({changes}), hactl: (about, {changes}) => ['member', 'confirm-address', about.group, ...changes.map(({member, to}) => `${member}=${to}`)]},
  'delete-group': {title: 'Forget', does: 'The arbiter forgets a group that is gone for good. Its names leave the DNS; its switch log stays.', typed: true, hactl: plain('group', 'forget')},
  'set-records': {title: 'Set records', does: 'These records replace all of the same name, type and region.',
    fields: {name: {label: 'Name, relative to the zone'}, type: {label: 'Type', of: ['A', 'AAAA', 'CNAME', 'SRV', 'TXT']}, lines: {label: 'Values, one a line', type: 'lines'},
      ttl: {label: 'TTL in seconds', type: 'number', value: '60'}, region: {label: 'Region (empty: all)', optional: true}},
    more: (_, values) => records(values, true),
    hactl: (_, {name, type, lines, ttl, region}) => ['dns', 'set', name, type, ...list(lines, '\n'), '--ttl', ttl, ...option('--region', region)]},
  'remove-records': {title: 'Remove records', does: 'These records leave the zone.', typed: true,
    more: (_, values) => records(values, false), hactl: (_, {name, type, region}) => ['dns', 'remove', name, type, ...option('--region', region)]},
  'set-endpoints': {title: 'Set endpoints', does: 'The name leads to those of these endpoints that pass the check.',
    fields: {name: {label: 'Name, relative to the zone'}, json: {label: 'Settings, in JSON', type: 'lines'}},
    more: (_, {name, json}) => ({group: name, endpoints: JSON.parse(json)}), hactl: (_, {name}) => ['endpoint', 'set', name, '--file', 'FILE']},
  'remove-endpoints': {title: 'Remove the group', does: 'Its name leaves the DNS.', typed: true, hactl: plain('endpoint', 'remove')},
  'transfer-leader': {title: 'Let it lead', does: 'This master takes the lead. No switch can happen for a moment.', ...ofMaster, hactl: about => ['master', 'transfer-leader', about.name]},
  'add-master': {title: 'Add a master', does: 'A master that was started with join: true gets the log, and votes from then on.', ...ofMaster, typed: true,
    fields: {raft: {label: 'Its Raft address, HOST:PORT'}}, hactl: (_, {raft}) => ['master', 'add', raft]},
  'remove-master': {title: 'Remove', does: 'This master votes no more. Fewer masters bear fewer failures.', ...ofMaster, typed: true, hactl: about => ['master', 'remove', about.name]},
};
