// @ts-check
import {html, nothing, svg} from './lit-html.js';
import {button, remedyButton} from './dialog.js';
import {fleetStatus, poll} from './api.js';
import {isStale, stalePrefix} from './page.js';
import {chart} from './charts.js';
import {groupRecords} from './dns.js';
import {links, position} from './share.js';
import {ago, colour, count, duration, groupLink, groupPath, isNarrow, outageText, outageTotal, placeholder, problems, stateOf, table, timestamp, transition} from './format.js';

const COLUMN_WIDTH = 250;
const BOX_WIDTH = 220;
const BOX_HEIGHT = 64;
const ROW_HEIGHT = 88;
const REPLICAS_TOP = 156;
const MAX_COLUMNS = 5;
const SITE_PADDING = 24;

const SYMBOLS = {ok: '', degraded: '▲ ', down: '✕ '};

/** @param {any} member */
const healthOf = member => member.healthy ? 'ok' : member.state === 'running' ? 'degraded' : 'down';

/** @param {any} member */
function describe(member) {
  if (member.role === 'primary') return `primary, ${member.writes.writable ? '' : 'not '}writable`;
  return member.healthy ? `${member.writes.ackRole === 'sync' ? 'sync ' : ''}${member.role}, ${duration(member.replication.lagMillis)} behind` : `${member.role}, ${member.state}`;
}

/**
 * The sites side by side, with the primary on top. A line connects each source to its replicas. @param {any[]} members
 */
function topology(members) {
  // A phone shows only one and a half columns, so the primary's site comes first.
  const primaries = isNarrow() ? members.filter(member => member.role === 'primary') : [];
  const names = [...new Set([...primaries.map(member => member.site), ...members.map(member => member.site).sort()])];
  const boxes = [];
  let width = 0;
  const sites = names.map(name => {
    const all = members.filter(member => member.site === name);
    const replicas = all.filter(member => member.role !== 'primary');
    const columns = Math.max(1, Math.min(replicas.length, isNarrow() ? 1 : Math.floor(MAX_COLUMNS / names.length)));
    const site = {name, x: width + 1, width: (columns - 1) * COLUMN_WIDTH + BOX_WIDTH + 2 * SITE_PADDING};
    for (const member of all) {
      const i = replicas.indexOf(member);
      boxes.push({member, x: site.x + SITE_PADDING + (i < 0 ? (columns - 1) / 2 : i % columns) * COLUMN_WIDTH, y: i < 0 ? 36 : REPLICAS_TOP + Math.floor(i / columns) * ROW_HEIGHT});
    }
    width += site.width + 6;
    return site;
  });
  const height = Math.max(...boxes.map(box => box.y)) + BOX_HEIGHT + 24;
  const link = ({member, x, y}) => {
    const from = boxes.find(box => box.member.name === member.replication.source || box.member.address === member.replication.source);
    if (!from || from.member === member) return nothing;
    // Only the first row is reached from above. The other lines pass between the boxes.
    const route = y === REPLICAS_TOP && from.y < y ? `V ${y - 28} H ${x + BOX_WIDTH / 2} V ${y}` : `v ${from.y < REPLICAS_TOP ? 28 : 12} H ${x - SITE_PADDING / 2} V ${y + BOX_HEIGHT / 2} H ${x}`;
    return svg`<path class="link ${member.replication.receiving ? '' : 'broken'}" d="M${from.x + BOX_WIDTH / 2} ${from.y + BOX_HEIGHT} ${route}"/>`;
  };
  return html`<svg class="topology" viewBox="0 0 ${width} ${height}" width=${width} role="img" aria-label="Replication topology; the members table has the same information">
    ${sites.map(site => svg`<rect class="site-area" x=${site.x} y="2" width=${site.width} height=${height - 4} rx="6"/><text class="small" x=${site.x + SITE_PADDING} y="23">${site.name || 'no site'}</text>`)}
    ${boxes.map(link)}
    ${boxes.map(({member, x, y}) => svg`<g class="member ${healthOf(member)} ${member.role}" transform="translate(${x} ${y})">
      <rect width=${BOX_WIDTH} height=${BOX_HEIGHT} rx="5"/><text x="11" y="21" class="name">${SYMBOLS[healthOf(member)]}${member.name}</text>
      <text x="11" y="38">${describe(member)}</text><text x="11" y="54" class="small">${member.address}</text></g>`)}
  </svg>`;
}

/**
 * The commands for one member, collapsed so that the buttons do not crowd out the data. @param {any} group @param {any}
 * member
 */
function memberMenu(group, member) {
  const subject = {group: group.name, member: member.name, epoch: group.epoch};
  if (group.state === 'observed' || (member.role === 'primary' && group.phase === 'steady')) return nothing;
  const replica = group.epoch && !['primary', 'none'].includes(member.role);
  const inDowntime = group.problems.some(({code, subject}) => code === 'MEMBER_IN_DOWNTIME' && subject === member.name);
  return html`<details class="menu"><summary aria-label="Actions for ${member.name}">Actions</summary><div>${button('promote', subject)}${replica ? html`
    ${button(inDowntime ? 'end-downtime' : 'start-downtime', subject)}${button(member.role === 'fenced' ? 'unfence' : 'fence', subject)}${button('rebuild', subject)}${button('remove-member', subject)}` : nothing}</div></details>`;
}

/** @param {any} group */
const members = group => table('Members', ['Member', 'Site', 'Role', 'State', 'Writable', 'Acks', 'Version', '#Promotion priority', 'Applied position', '#Lag', `#${group.guarantees.unit || 'Transactions'} behind`, '#To apply', '#Last seen', '#Lease', 'Actions'],
  group.members.map(member => [
    html`${member.name} ${links({member: member.name, group: group.name, site: member.site})}`, member.site, member.role,
    html`<span class="state ${healthOf(member)}">${SYMBOLS[healthOf(member)]}${member.state}</span>`, member.state === 'unreachable' ? '?' : member.writes.writable ? 'yes' : 'no', member.writes.ackRole || '–', member.version, member.promotionPriority || 'never',
    position(member.replication.applied), duration(member.replication.lagMillis),
    member.replication.transactionsBehind ?? '–', member.replication.transactionsToApply ?? '–', member.agent.lastSeenMillisAgo == null ? 'never' : `${duration(member.agent.lastSeenMillisAgo)} ago`,
    member.writes.leaseRemainingMillis > 0 ? duration(member.writes.leaseRemainingMillis) : '–', memberMenu(group, member)]));

/** @param {any} group */
function actions(group) {
  const subject = {group: group.name, epoch: group.epoch};
  const changes = fleetStatus().data?.groups.find(item => item.name === group.name)?.addressChanges;
  return html`<div class="title"><p class="actions">${button('switchover', subject)}${group.scheduled ? button('cancel-switchover', subject) : nothing}
    ${group.pause ? nothing : button('pause', subject)}${button('drill', subject)}${links({group: group.name})}</p>
    <p class="actions">${changes?.length ? button('confirm-addresses', {...subject, values: {changes}}) : nothing}${group.settings?.policy.drills === 'kill' ? button('drill-kill', subject) : nothing}${button('failover', subject)}</p></div>`;
}

/** @param {any} group */
function settings({name, settings: {policy, trafficClasses: classes}, guarantees: {unit}}) {
  const subject = {group: name};
  const values = {durability: policy.durability, lag: String(policy.maxLagMillis || ''), priority: String(policy.priority), drills: policy.drills, rebuild: policy.rebuild, survive: policy.survive, sitePolicy: policy.sitePolicy, catchUp: String(policy.catchUpTimeoutMillis)};
  const limits = [policy.maxLagMillis && duration(policy.maxLagMillis), policy.maxLagTransactions && `${policy.maxLagTransactions} ${unit}`].filter(Boolean).join(' and ');
  return html`<h2>Settings</h2><dl><dt>Durability</dt><dd>${policy.durability}${limits && ` to ${limits}`}</dd><dt>Without a sync replica</dt><dd>${policy.onNoSyncReplica}</dd>
    <dt>Priority</dt><dd>${policy.priority}</dd><dt>Drills</dt><dd>${policy.drills}</dd><dt>Rebuild</dt><dd>${policy.rebuild}</dd>
    <dt>Must survive</dt><dd>${policy.survive}</dd><dt>Site policy</dt><dd>${policy.sitePolicy}</dd><dt>Catch-up timeout</dt><dd>${duration(policy.catchUpTimeoutMillis)}</dd></dl>
    ${classes?.length ? table('Traffic classes', ['Traffic class', 'Resolves to', 'Actions'], classes.map(item => [item.name, item.pins.join(', ') || item.target, button('remove-traffic-class', {...subject, name: item.name})])) : nothing}
    <p class="actions">${button('set-policy', {...subject, values})}${button('set-traffic-class', subject)}${button('delete-group', subject)}</p>`;
}

/** @param {string} name @param {any} log */
const switches = (name, log) => html`<h2>Switches</h2><ul class="list switches">${log?.switches.map(item => html`<li>${timestamp(item.startedAtMillis, 'day')}
  <a href=${groupPath(name, 'switches', item.epoch)}>${item.kind}</a><span>${transition(item)}</span><span class="number">${outageTotal(item)}</span></li>`)}</ul>`;

/**
 * The page for an unknown group: similar names, or the audit log if the group was deleted. @param {string} name @param
 * {any} log
 */
function unknown(name, log) {
  const pairs = text => [...text.toLowerCase()].map((_, i, all) => all.slice(i, i + 2).join(''));
  const bigrams = new Set(pairs(name));
  const similar = (fleetStatus().data?.groups ?? []).map(item => ({name: item.name, shared: pairs(item.name).filter(pair => bigrams.has(pair)).length}))
    .sort((a, b) => b.shared - a.shared).slice(0, 5);
  return log?.switches.length
    ? html`<h1>${name} was deleted</h1>${switches(name, log)}`
    : html`<h1>Group '${name}' not found</h1>${similar.length ? html`<h2>Similar names</h2><ul class="list">${similar.map(item => html`<li>${groupLink(item.name)}</li>`)}</ul>` : nothing}`;
}

/** States first whether the group accepts writes, then what else applies. @param {any} group */
function heading({name, state, members, problems, pause}) {
  // The other states are defined by writability.
  const writable = ['switching', 'not-adopted', 'observed'].includes(state) ? members.some(member => member.state === 'running' && member.writes.writable) : state !== 'down';
  const writes = writable ? (isStale() ? 'accepted' : 'accepts') : ['not-adopted', 'observed'].includes(state) ? 'is not known to accept' : `${isStale() ? 'did' : 'does'} not accept`;
  const open = problems.filter(({severity}) => ['critical', 'warning'].includes(severity)).length;
  const condition = {ok: open ? count(open, 'problem') : 'healthy', switching: 'switching', 'not-adopted': 'not adopted', observed: 'only observed', degraded: count(open, 'problem')}[state];
  return [`${name} ${writes} writes`, condition, pause && 'paused'].filter(Boolean).join(' · ');
}

/** @param {any[]} all */
const guarantees = all => all?.length ? html`<h2>Guarantees</h2>${table('Guarantees', ['Failure', 'Survived', '~What is lost', '~Details'], all.map(({failure, survived, warning, loss, detail}) =>
  [failure, warning ? html`<b class="state degraded">▲ ${survived ? 'yes' : 'no'} <span class="visually-hidden">(warning)</span></b>` : survived ? 'yes' : 'no', loss, html`<span class="muted">${detail}</span>`]))}` : nothing;

/** @param {any[]} all the members */
function virtualIps(all) {
  const addresses = [...new Set(all.flatMap(member => member.virtualIps.addresses))];
  const holders = address => all.filter(member => member.virtualIps.held && member.virtualIps.addresses.includes(address)).map(member => member.name);
  return addresses.length
    ? html`<h2>Virtual IP</h2>${table('Virtual IP', ['Address', 'Held by'], addresses.map(address => [address, holders(address).join(', ') || 'no known holder']))}`
    : nothing;
}

/**
 * @param {{data: any, error: string | null}} history @param {boolean} commitsWait false if the engine's commits never
 *     wait
 */
const charts = (history, commitsWait) => history.data
  ? html`<div class="columns">${chart('Replication lag', history.data, 'lagMillis')}${commitsWait ? chart('Commit wait', history.data, 'commitWaitMillis') : nothing}</div>`
  : placeholder(history, 'the history');

/** @param {string} name */
export function group(name) {
  const path = `/v1/groups/${encodeURIComponent(name)}`;
  const resource = poll(path, 1_000);
  const {data: log} = poll(`/v1/log?group=${encodeURIComponent(name)}&limit=10`, 3_000);
  if (resource.status === 404) return unknown(name, log);
  const {data: why} = poll(`${path}/why`, 3_000);
  const view = resource.data;
  if (!view) return placeholder(resource, name);
  const nowMillis = fleetStatus().data?.timestampMillis ?? Date.now();
  const lastSwitch = why?.lastSuccessfulSwitch;
  return html`
    <h1 class=${colour(view)}>${stalePrefix()}${stateOf(view.state).symbol} ${heading(view)} <small>${view.engine}, epoch ${view.epoch}${view.settings ? `, ${view.settings.policy.durability}` : ''}</small></h1>
    ${view.phaseDetail ? html`<p class="summary"><a href=${groupPath(name, 'switches', view.epoch)}>Switching for ${duration(view.phaseMillis)}</a>: ${view.phaseDetail}</p>` : nothing}
    ${view.scheduled ? html`<p class="summary">A switchover is scheduled for ${timestamp(view.scheduled.scheduledAtMillis, 'day')} UTC by ${view.scheduled.actor}: ${view.scheduled.reason}</p>` : nothing}
    ${problems(view.problems, item => remedyButton(item, view.epoch))}
    ${view.epoch ? actions(view) : nothing}
    ${view.members.length ? html`<div class="scroll" tabindex="0" role="region" aria-label="Topology">${topology(view.members)}</div>` : nothing}
    ${members(view)}
    ${view.epoch ? charts(poll(`${path}/history`, 10_000), ['mysql', 'mariadb'].includes(view.engine)) : nothing}
    ${guarantees(why?.guarantees)}
    <div class="columns">
      <section>${switches(name, log)}
        <p class="muted">${lastSwitch ? `The last successful switch was ${ago(lastSwitch.timestampMillis, nowMillis)}: ${outageText(lastSwitch.outage)}.` : 'No successful switch within the last year.'}</p></section>
      <section><h2>DNS names</h2>${groupRecords(view.dns)}${virtualIps(view.members)}${view.settings ? settings(view) : nothing}</section></div>
    <details><summary>Current rule results</summary><p>${why?.summary}</p>
      ${table('Rules', ['Rule', 'Result', '~Reason'], why?.rules.map(rule => [html`<span title=${rule.description}>${rule.rule}</span>`, rule.outcome, rule.message]) ?? [], true)}</details>`;
}
