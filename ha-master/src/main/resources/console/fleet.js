// @ts-check
import {html, nothing} from './lit-html.js';
import {button} from './dialog.js';
import {caller, fleetStatus, poll} from './api.js';
import {filter, isStale, redraw, setQueryParam} from './page.js';
import {links} from './share.js';
import {STATES, ago, colour, count, duration, groupPath, isCritical, outageTotal, placeholder, problem, problems, queryParam, rank, sitePath, stateOf, timestamp, transition, worstFirst} from './format.js';

const ROW_HEIGHT = 32;
const VISIBLE_ROWS = 16;
const OVERSCAN_ROWS = 6;
const MAX_CELLS = 2_500;
/** With more cells, the table starts below the fold and is rendered one frame later. */
const CELLS_PER_SCREEN = 500;
const MAX_LIST_ITEMS = 5;
/** The minimum number of groups with a common cause that are merged into one line. */
const MIN_MERGED_GROUPS = 3;
const HEADERS = ['Group', 'State', 'Engine', 'Primary', 'Site', 'Address', 'Epoch', 'Healthy', 'Lag', 'Failover', 'DNS', 'Last switch'];

/** Orders by colour, worst first, then by state, severity and priority. @param {any} a @param {any} b */
const byUrgency = (a, b) => rank(colour(a)) - rank(colour(b)) || rank(a.state) - rank(b.state) || isCritical(b) - isCritical(a) || a.policy.priority - b.policy.priority;

/** The fleet's other arbiter clusters, each with its polled status. */
const otherClusters = () => (caller()?.clusters ?? []).map(name => ({name, resource: poll(`/v1/clusters/${encodeURIComponent(name)}`, 2_000)}));

/** The origin of an arbiter cluster's console. @param {any} status */
const consoleOf = status => `${location.protocol}//${status.masters.find(master => master.name === status.respondingMaster)?.admin}`;

/** The groups of another arbiter cluster; none while it is unreachable, so that stale data is not shown as current. */
const groupsOf = ({name, resource}) => resource.data && resource.failures < 2 ? resource.data.groups.map(group => ({...group, cluster: name, origin: consoleOf(resource.data)})) : [];

/** @param {any} group */
const pathOf = group => `${group.origin ?? ''}${groupPath(group.name)}`;

/** @param {any} status @param {any[]} remotes */
const clusters = (status, remotes) => remotes.length ? html`<section><h2>Clusters</h2><ul class="list clusters">
  <li><b>${status.cluster}</b> <span>${count(status.groups.length, 'group')}; the other views, the switches below and all commands apply to this cluster</span></li>
  ${remotes.map(({name, resource}) => resource.data && resource.failures < 2
    ? html`<li><a href="${consoleOf(resource.data)}/console/">${name}</a> <span>${count(resource.data.groups.length, 'group')}, leader ${resource.data.leader}</span></li>`
    : html`<li><b>${name}</b> <span class=${resource.error ? 'state down' : 'muted'}>${resource.error ? 'unavailable' : 'loading'}</span></li>`)}</ul></section>` : nothing;

/** The problems of the other arbiter clusters, including their unavailability. @param {any[]} remotes */
const problemsOf = remotes => remotes.flatMap(({name, resource}) => resource.failures >= 2
  ? [{code: 'ARBITER_CLUSTER_UNAVAILABLE', severity: 'critical', subject: name, message: `Its groups are not shown: ${resource.error}.`}]
  : resource.data?.problems.map(item => withOwner(name, item)) ?? []);

/** Prefixes a problem's subject with its group or cluster. @param {string} owner @param {any} item */
const withOwner = (owner, item) => ({...item, subject: !item.subject || item.subject === owner ? owner : `${owner}/${item.subject}`});

/** @param {any} group @param {string} text */
const matches = (group, text) => text === group.state
  || `${group.name} ${group.engine} ${group.site} ${group.primary} ${group.primaryAddress} ${group.policy.durability} ${group.cluster ?? ''}`.toLowerCase().includes(text.toLowerCase());

/** Summarizes the fleet in one sentence, in the past tense if the data is stale. @param {any} status */
function headline({groups, timestampMillis}) {
  const inState = state => groups.filter(group => group.state === state).length;
  const [down, switching, adopted] = [inState('down'), inState('switching'), groups.length - inState('not-adopted') - inState('observed')];
  if (!adopted) return html`<h1>No group is ${groups.length ? 'adopted' : 'known'} yet</h1>`;
  const fraction = number => `${number} of ${count(adopted, 'group')}`;
  const sentence = down ? `${fraction(down)} ${isStale() ? 'did' : down === 1 ? 'does' : 'do'} not accept writes`
    : switching ? `${fraction(switching)} ${isStale() ? (switching === 1 ? 'was' : 'were') : switching === 1 ? 'is' : 'are'} switching`
    : `${adopted === 1 ? 'The group' : `All ${adopted} groups`} ${isStale() ? 'accepted' : adopted === 1 ? 'accepts' : 'accept'} writes`;
  return html`<h1 class=${down ? 'down' : ''}>${isStale() ? html`At ${timestamp(timestampMillis)} ${sentence[0].toLowerCase()}${sentence.slice(1)}` : sentence}</h1>`;
}

/** @param {any[]} groups @param {string} text */
const counts = (groups, text) => html`<ul class="counts">${Object.keys(STATES).map(state => {
  const number = groups.filter(group => group.state === state).length;
  const toggle = () => {
    setQueryParam('find', text === state ? '' : state);
    redraw(() => document.querySelector('.filter')?.scrollIntoView({block: 'center'}));
  };
  return number
    ? html`<li><button class="state ${state}" aria-pressed=${text === state} @click=${toggle}>${STATES[state].symbol} <b>${number}</b> ${number === 1 ? STATES[state].singular : STATES[state].plural}</button></li>`
    : nothing;
})}</ul>`;

/**
 * The groups that need an operator, merged by cause: an unreachable site, or the code of the worst problem. @param
 * {any[]} groups
 */
function causes(groups) {
  const cause = group => group.health.unreachableSites.length ? `site ${group.health.unreachableSites[0]}` : group.problems[0]?.code;
  const affected = groups.filter(group => ['down', 'degraded', 'not-adopted', 'observed'].includes(colour(group))).sort(byUrgency);
  return [...Map.groupBy(affected, group => `${group.state} ${isCritical(group)} ${cause(group)}`).values()].flatMap(related => related.length >= MIN_MERGED_GROUPS ? [related] : related.map(group => [group]))
    .sort((a, b) => byUrgency(a[0], b[0]));
}

/** @param {any[]} related */
function attentionItem(related) {
  const [first] = related;
  const symbol = html`<span class="state ${colour(first)}">${stateOf(first.state).symbol}</span>`;
  const [worst] = first.problems;
  const more = first.problems.length > 1 ? html` <a class="muted" href=${pathOf(first)}>and ${first.problems.length - 1} more</a>` : nothing;
  const [site] = first.health.unreachableSites;
  if (related.length === 1) return html`<li><a href=${pathOf(first)}>${symbol} ${first.name}${first.policy.paused ? ' ‖' : ''}</a> ${worst ? problem({...worst, subject: worst.subject === first.name ? '' : worst.subject}) : stateOf(first.state).singular}${more}</li>`;
  return html`<li><a href=${site ? sitePath(site) : `/console/?find=${first.state}`}>${symbol} ${related.length} groups ${stateOf(first.state).plural}${site ? `: site ${site} is unreachable` : ''}</a>
    ${worst ? problem(withOwner(first.name, worst)) : nothing}</li>`;
}

/** @param {any} entry */
const switchItem = entry => html`<li>
  ${timestamp(entry.startedAtMillis)}
  <a href=${groupPath(entry.group, 'switches', entry.epoch)}>${entry.group}</a>
  <span>${transition(entry)}</span>
  <span class="number ${entry.outcome === 'in-progress' ? 'state switching' : ''}">${entry.outcome === 'in-progress' ? `➜ ${duration(Math.max(0, fleetStatus().data.timestampMillis - (entry.outage?.startedAtMillis ?? entry.startedAtMillis)))}` : outageTotal(entry)}</span>
  <span class="cause">${entry.origin.cause}</span></li>`;

/**
 * Sets a cell's link and tooltip on hover. Creating a thousand links up front is slower than rendering the rest of the
 * page. @param {any[]} siteGroups
 */
const linkCell = siteGroups => event => {
  const group = siteGroups[[...event.currentTarget.children].indexOf(event.target)];
  if (group) Object.assign(event.target, {href: pathOf(group), title: group.name, tabIndex: -1});
};

/**
 * One cell per group, grouped by site. Keyboard and screen reader users have the table instead. @param {any[]} groups
 */
const map = groups => [...Map.groupBy(groups, group => group.site)].sort(([a], [b]) => a < b ? -1 : 1).map(([site, siteGroups]) => html`<section class="site">
  <h3>${site ? html`<a href=${sitePath(site)}>${site}</a>` : 'not adopted'} ${siteGroups.length}</h3>
  <div class="map" aria-hidden="true" @pointermove=${linkCell(siteGroups)} @pointerdown=${linkCell(siteGroups)}>${siteGroups.map(group => colour(group) === 'ok' ? HEALTHY_CELL : html`<a class=${colour(group)}>${stateOf(group.state).symbol}</a>`)}</div></section>`);
const HEALTHY_CELL = html`<a></a>`;

/** @param {any} group @param {number} index @param {number} nowMillis */
const row = (group, index, nowMillis) => html`<div class="row" role="row" aria-rowindex=${index + 2}>
  <span role="cell"><a href=${pathOf(group)}>${group.name}</a>${group.cluster ? html` <span class="muted">${group.cluster}</span>` : nothing}</span>
  <span role="cell" class="state ${colour(group)}">${stateOf(group.state).symbol} ${colour(group) !== group.state ? 'critical' : group.state === 'ok' ? 'healthy' : group.state}</span>
  ${[group.engine, group.primary, group.site, group.primaryAddress, group.epoch, `${group.health.healthyMembers}/${group.health.members}`, duration(group.health.maxLagMillis), duration(group.health.failoverMillis), group.dns,
    group.lastSuccessfulSwitch ? ago(group.lastSuccessfulSwitch.timestampMillis, nowMillis) : 'never'].map(cell => html`<span role="cell">${cell}</span>`)}</div>`;

/** A virtualized table: only the visible rows are in the DOM. @param {any[]} groups @param {number} nowMillis */
function rows(groups, nowMillis) {
  const top = Math.max(0, Math.min(Math.floor(scrollTop / ROW_HEIGHT), groups.length - VISIBLE_ROWS));
  const first = Math.max(0, top - OVERSCAN_ROWS);
  const shown = groups.slice(first, top + VISIBLE_ROWS + OVERSCAN_ROWS);
  return html`<div class="table" role="table" aria-label="Groups" aria-rowcount=${groups.length + 1}>
    <div role="rowgroup"><div class="row head" role="row">${HEADERS.map(header => html`<span role="columnheader">${header}</span>`)}</div></div>
    <div class="viewport" role="rowgroup" tabindex="0" aria-label="Rows" @scroll=${event => { scrollTop = event.target.scrollTop; redraw(); }}>
      <svg width="1" height=${first * ROW_HEIGHT} aria-hidden="true"></svg>
      ${shown.map((group, i) => row(group, first + i, nowMillis))}
      <svg width="1" height=${(groups.length - first - shown.length) * ROW_HEIGHT} aria-hidden="true"></svg>
    </div></div>`;
}
let scrollTop = 0;

const gettingStarted = html`<p class="summary">Run an agent next to each database server to register its group. On each host:</p>
<pre>cp /etc/ha-arbiter/samples/ha-agent.yaml /etc/ha-arbiter/agent-NAME.yaml   # then edit it
ha-agent check --config /etc/ha-arbiter/agent-NAME.yaml
systemctl enable --now ha-agent@NAME</pre>`;

export function fleet() {
  const status = fleetStatus().data;
  const log = poll('/v1/log?limit=5', 3_000);
  if (!status) return placeholder(fleetStatus(), 'the fleet');
  const remotes = otherClusters();
  const groups = remotes.length ? [...status.groups, ...remotes.flatMap(groupsOf)] : status.groups;
  if (!groups.length) return html`${headline(status)}${problems(problemsOf(remotes))}${gettingStarted}`;
  if (!document.querySelector('.viewport')) scrollTop = 0;
  const text = queryParam('find');
  const switches = log.data?.switches.filter(entry => entry.from) ?? [];
  // The audit log is polled less often than the fleet status.
  const justStarted = status.groups.filter(group => group.state === 'switching' && !switches.some(entry => entry.group === group.name && entry.epoch === group.epoch)).slice(0, MAX_LIST_ITEMS);
  const affected = causes(groups);
  const found = groups.filter(group => matches(group, text)).sort(byUrgency);
  const showMap = groups.length > 1 && groups.length <= MAX_CELLS;
  const deferTable = showMap && groups.length > CELLS_PER_SCREEN && !document.querySelector('.map');
  if (deferTable) redraw();
  return html`
    ${headline({groups, timestampMillis: status.timestampMillis})}
    <div class="title">${counts(groups, text)}<p class="actions">${links({})}${button(status.pause ? 'resume' : 'pause', {}, `${status.pause ? 'Resume' : 'Pause'} ${remotes.length ? `cluster ${status.cluster}` : 'the fleet'}`)}</p></div>
    ${problems([...status.problems, ...problemsOf(remotes)].sort(worstFirst))}
    ${clusters(status, remotes)}
    <div class="columns">
      <section><h2>Needs attention</h2><ul class="list attention">
        ${affected.slice(0, MAX_LIST_ITEMS).map(attentionItem)}
        ${affected.length ? nothing : html`<li class="muted">No group needs attention.</li>`}
        ${affected.length > MAX_LIST_ITEMS ? html`<li class="muted">${affected.slice(MAX_LIST_ITEMS).flat().length} more are listed first in the table below.</li>` : nothing}</ul></section>
      <section><h2>Recent switches and write outages</h2><ul class="list switches">
        ${justStarted.map(group => html`<li><span class="state switching">➜</span><a href=${pathOf(group)}>${group.name}</a><span>is switching</span></li>`)}
        ${switches.slice(0, MAX_LIST_ITEMS - justStarted.length).map(switchItem)}
        ${log.data && !switches.length && !justStarted.length ? html`<li class="muted">No switches yet.</li>` : nothing}</ul></section>
    </div>
    ${showMap ? html`<h2>All groups by primary site</h2>${map(groups)}` : nothing}
    ${filter('Filter by name, state, engine, site, address', found.length, groups.length)}
    ${deferTable ? nothing : rows(found, status.timestampMillis)}`;
}
