// @ts-check
import {html, nothing, svg} from './lit-html.js';
import {button, remedyButton} from './act.js';
import {answer, picture} from './answers.js';
import {dated} from './app.js';
import {groupNames} from './names.js';
import {links} from './share.js';
import {ago, course, groupLink, groupPath, moment, narrow, outageText, problems, span, stateOf, table, waiting, withoutWrites} from './words.js';

const COLUMN = 250;
const WIDE = 220;
const HIGH = 64;
const STEP = 88;
const BELOW = 156;

const MARKS = {ok: '', degraded: '▲ ', down: '✕ '};

/** @param {any} member */
const looks = member => member.healthy ? 'ok' : member.state === 'running' ? 'degraded' : 'down';

/** @param {any} member */
function says(member) {
  if (member.role === 'primary') return `primary, ${member.writes.writable ? '' : 'not '}writable`;
  return member.healthy ? `${member.role}, ${span(member.replication.lagMillis)} behind` : `${member.role}, ${member.state}`;
}

/** One column per site, with the primary on top. A line connects each source to its replicas. @param {any[]} members */
function topology(members) {
  // A phone shows only one and a half columns, so the primary's site comes first.
  const leading = narrow() ? members.filter(member => member.role === 'primary') : [];
  const sites = [...new Set([...leading.map(member => member.site), ...members.map(member => member.site).sort()])];
  const places = sites.flatMap((site, column) => {
    let row = 0;
    return members.filter(member => member.site === site).map(member => ({
      member, x: column * COLUMN + 15, y: member.role === 'primary' ? 36 : BELOW + row++ * STEP}));
  });
  const high = Math.max(...places.map(place => place.y)) + HIGH + 16;
  const flow = ({member, x, y}) => {
    const from = places.find(place => place.member.name === member.replication.source || place.member.address === member.replication.source);
    if (!from || from.member === member) return nothing;
    const [fromX, fromY] = [from.x + WIDE / 2, from.y + HIGH];
    // Route the line around any member above this one.
    const side = x - 7;
    const way = y > BELOW ? `${side} ${BELOW - 40}, ${side} ${BELOW - 10} V ${y + HIGH / 2} H ${x}` : `${x + WIDE / 2} ${y - 36}, ${x + WIDE / 2} ${y}`;
    return svg`<path class="flow ${member.replication.receiving ? '' : 'cut'}" d="M${fromX} ${fromY} C ${fromX} ${fromY + 34}, ${way}"/>`;
  };
  return html`<svg class="topology" viewBox="0 0 ${sites.length * COLUMN} ${high}" width=${sites.length * COLUMN} role="img" aria-label="Replication topology; the members table has the same information">
    ${sites.map((site, i) => svg`<rect class="ground" x=${i * COLUMN + 3} y="2" width=${COLUMN - 6} height=${high - 4} rx="6"/><text class="small" x=${i * COLUMN + 15} y="23">${site || 'no site'}</text>`)}
    ${places.map(flow)}
    ${places.map(({member, x, y}) => svg`<g class="member ${looks(member)} ${member.role}" transform="translate(${x} ${y})">
      <rect width=${WIDE} height=${HIGH} rx="5"/><text x="11" y="21" class="name">${MARKS[looks(member)]}${member.name}</text>
      <text x="11" y="38">${says(member)}</text><text x="11" y="54" class="small">${member.address}</text></g>`)}
  </svg>`;
}

/** The commands for one member, collapsed so that the buttons do not crowd out the data. @param {any} group @param {any} member */
function ofMember(group, member) {
  const about = {group: group.name, member: member.name, epoch: group.epoch};
  if (member.role === 'primary' && group.phase === 'steady') return nothing;
  const replica = group.epoch && !['primary', 'none'].includes(member.role);
  const workedOn = group.problems.some(({code, subject}) => code === 'MEMBER_IN_DOWNTIME' && subject === member.name);
  return html`<details class="more"><summary aria-label="Actions for ${member.name}">Actions</summary><div>${button('promote', about)}${replica ? html`
    ${button(workedOn ? 'end-downtime' : 'start-downtime', about)}${button(member.role === 'fenced' ? 'unfence' : 'fence', about)}${button('rebuild', about)}${button('remove-member', about)}` : nothing}</div></details>`;
}

/** @param {number | null} many null if unknown */
const figure = many => many ?? '–';

/** @param {any} group */
const members = group => table('Members', ['Member', 'Site', 'Role', 'State', 'Writes', 'Version', '#Lag', `#${group.guarantees.unit || 'Transactions'} behind`, '#To apply', '#Last seen', '#Lease', 'Actions'],
  group.members.map(member => [
    html`${member.name} ${links({member: member.name, group: group.name, site: member.site})}`, member.site, member.role,
    html`<span class="state ${looks(member)}">${MARKS[looks(member)]}${member.state}</span>`, member.state === 'unreachable' ? '?' : member.writes.writable ? 'yes' : 'no', member.version,
    span(member.replication.lagMillis),
    figure(member.replication.transactionsBehind), figure(member.replication.transactionsToApply), member.agent.lastSeenMillisAgo == null ? 'never' : `${span(member.agent.lastSeenMillisAgo)} ago`,
    member.writes.leaseRemainingMillis > 0 ? span(member.writes.leaseRemainingMillis) : '–', ofMember(group, member)]));

/** @param {any} one */
function acts(one) {
  const about = {group: one.name, epoch: one.epoch};
  const changes = picture().data?.groups.find(each => each.name === one.name)?.addressChanges;
  return html`<div class="title"><p class="acts">${button('switchover', about)}${one.scheduled ? button('cancel-switchover', about) : nothing}
    ${one.pause ? nothing : button('pause', about)}${button('drill', about)}${links({group: one.name})}</p>
    <p class="acts">${changes?.length ? button('confirm-addresses', {...about, values: {changes}}) : nothing}${one.settings?.policy.drills === 'kill' ? button('drill-kill', about) : nothing}${button('failover', about)}</p></div>`;
}

/** @param {any} one */
function settings({name, settings: {policy, trafficClasses: classes}, guarantees: {durability}}) {
  const about = {group: name};
  const values = {durability: policy.durability, lag: String(policy.maxLagMillis || ''), priority: String(policy.priority), drills: policy.drills};
  return html`<h2>Settings</h2><p>${durability}; priority ${policy.priority}; drills: ${policy.drills}</p>
    ${classes?.length ? table('Traffic classes', ['Traffic class', 'Resolves to', 'Actions'], classes.map(each => [each.name, each.pins.join(', ') || each.target, button('remove-traffic-class', {...about, name: each.name})])) : nothing}
    <p class="acts">${button('set-policy', {...about, values})}${button('set-traffic-class', about)}${button('delete-group', about)}</p>`;
}

/** @param {string} name @param {any} log */
const switches = (name, log) => html`<h2>Switches</h2><ul class="list switches">${log?.switches.map(each => html`<li>${moment(each.startedAtMillis, 'day')}
  <a href=${groupPath(name, 'switches', each.epoch)}>${each.kind}</a><span>${course(each)}</span><span class="number">${withoutWrites(each)}</span></li>`)}</ul>`;

/** The page for an unknown group: similar names, or the audit log if the group was deleted. @param {string} name @param {any} log */
function unknown(name, log) {
  const pairs = text => [...text.toLowerCase()].map((_, i, all) => all.slice(i, i + 2).join(''));
  const wanted = new Set(pairs(name));
  const near = (picture().data?.groups ?? []).map(each => ({name: each.name, shared: pairs(each.name).filter(pair => wanted.has(pair)).length}))
    .sort((a, b) => b.shared - a.shared).slice(0, 5);
  return log?.switches.length
    ? html`<h1>${name} was forgotten</h1>${switches(name, log)}`
    : html`<h1>Group '${name}' not found</h1>${near.length ? html`<h2>Similar names</h2><ul class="list">${near.map(each => html`<li>${groupLink(each.name)}</li>`)}</ul>` : nothing}`;
}

/** @param {string} name */
export function group(name) {
  const path = `/v1/groups/${encodeURIComponent(name)}`;
  const asked = answer(path, 1_000);
  const {data: log} = answer(`/v1/log?group=${encodeURIComponent(name)}&limit=10`, 3_000);
  if (asked.status === 404) return unknown(name, log);
  const {data: why} = answer(`${path}/why`, 3_000);
  const one = asked.data;
  if (!one) return waiting(asked, name);
  const {mark, one: is} = stateOf(one.state);
  const nowMillis = picture().data?.timestampMillis ?? Date.now();
  const proved = why?.lastSuccessfulSwitch;
  return html`
    <h1 class=${one.state}>${dated()}${mark} ${one.name} ${is}${one.pause && one.state !== 'paused' ? ', and is paused' : ''} <small>${one.engine}, epoch ${one.epoch}${one.settings ? `, ${one.settings.policy.durability}` : ''}</small></h1>
    <p class="summary">${why?.summary}</p>
    ${one.phaseDetail ? html`<p class="summary"><a href=${groupPath(name, 'switches', one.epoch)}>For ${span(one.phaseMillis)}</a>: ${one.phaseDetail}</p>` : nothing}
    ${one.scheduled ? html`<p class="summary">A switchover is scheduled for ${moment(one.scheduled.scheduledAtMillis, 'day')} UTC by ${one.scheduled.actor}: ${one.scheduled.reason}</p>` : nothing}
    ${problems(one.problems, each => remedyButton(each, one.epoch))}
    ${one.epoch ? acts(one) : one.registration ? html`<p class="acts">${button('delete-group', {group: name})}</p>` : nothing}
    ${one.members.length ? html`<div class="wide" tabindex="0" role="region" aria-label="Topology">${topology(one.members)}</div>` : nothing}
    ${members(one)}
    <div class="two">
      <section><h2>What it could bear now</h2><ul class="list">
        <li>${proved ? `last successful switch ${ago(proved.timestampMillis, nowMillis)}, with ${outageText(proved.outage)}` : 'no successful switch within the last year'}</li>
        ${why?.guarantees.map(each => html`<li class="what">${each}</li>`)}</ul></section>
      <section>${switches(name, log)}<h2>DNS names</h2>${groupNames(one.dns)}${one.settings ? settings(one) : nothing}</section></div>
    <details><summary>Current rule results</summary>
      ${table('Rules', ['Rule', 'Result', '~Reason'], why?.rules.map(rule => [html`<span title=${rule.description}>${rule.rule}</span>`, rule.outcome, rule.message]) ?? [], true)}</details>`;
}
