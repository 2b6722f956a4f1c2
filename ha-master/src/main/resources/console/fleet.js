// @ts-check
import {html, nothing} from './lit-html.js';
import {button} from './act.js';
import {answer, me, picture} from './answers.js';
import {draw, filter, give, old} from './app.js';
import {links} from './share.js';
import {STATES, ago, count, course, given, groupPath, moment, problem, problems, rank, sitePath, span, stateOf, waiting, withoutWrites, worstFirst} from './words.js';

const ROW = 32;
const ROWS_IN_SIGHT = 16;
const ROWS_AROUND = 6;
const MOST_CELLS = 2_500;
/** With more cells, the table starts below the fold and is rendered one frame later. */
const SCREEN_OF_CELLS = 500;
const MOST_NEEDY = 5;
/** The minimum number of groups with a common cause that are merged into one line. */
const MANY = 3;
const HEADS = ['Group', 'State', 'Engine', 'Primary', 'Site', 'Address', 'Epoch', 'Healthy', 'Lag', 'DNS', 'Last switch'];

/** Orders by state, worst first, then by priority. @param {any} a @param {any} b */
const byUrgency = (a, b) => rank(a.state) - rank(b.state) || a.policy.priority - b.policy.priority;

/** The fleet's other arbiter clusters, each with its polled status. */
const others = () => (me()?.clusters ?? []).map(name => ({name, asked: answer(`/v1/clusters/${encodeURIComponent(name)}`, 2_000)}));

/** The origin of an arbiter cluster's console. @param {any} status */
const consoleOf = status => `${location.protocol}//${status.masters.find(master => master.name === status.respondingMaster)?.admin}`;

/** The groups of another arbiter cluster; none while it is unreachable, so that stale data is not shown as current. */
const groupsOf = ({name, asked}) => asked.data && asked.failures < 2 ? asked.data.groups.map(group => ({...group, cluster: name, home: consoleOf(asked.data)})) : [];

/** @param {any} group */
const pathOf = group => `${group.home ?? ''}${groupPath(group.name)}`;

/** @param {any} status @param {any[]} elsewhere */
const clusters = (status, elsewhere) => elsewhere.length ? html`<section><h2>Clusters</h2><ul class="list clusters">
  <li><b>${status.cluster}</b> <span>${count(status.groups.length, 'group')}; the other views, the switches below and all commands apply to this cluster</span></li>
  ${elsewhere.map(({name, asked}) => asked.data && asked.failures < 2
    ? html`<li><a href="${consoleOf(asked.data)}/console/">${name}</a> <span>${count(asked.data.groups.length, 'group')}, leader ${asked.data.leader}</span></li>`
    : html`<li><b>${name}</b> <span class=${asked.error ? 'state down' : 'soft'}>${asked.error ? 'unavailable' : 'loading'}</span></li>`)}</ul></section>` : nothing;

/** The problems of the other arbiter clusters, including their unavailability. @param {any[]} elsewhere */
const problemsOf = elsewhere => elsewhere.flatMap(({name, asked}) => asked.failures >= 2
  ? [{code: 'ARBITER_CLUSTER_UNAVAILABLE', severity: 'critical', subject: name, message: `Its groups are not shown: ${asked.error}.`}]
  : asked.data?.problems.map(each => within(name, each)) ?? []);

/** Prefixes a problem's subject with its group or cluster. @param {string} owner @param {any} one */
const within = (owner, one) => ({...one, subject: !one.subject || one.subject === owner ? owner : `${owner}/${one.subject}`});

/** @param {any} group @param {string} text */
const matches = (group, text) => text === group.state
  || `${group.name} ${group.engine} ${group.site} ${group.primary} ${group.primaryAddress} ${group.policy.durability} ${group.cluster ?? ''}`.toLowerCase().includes(text.toLowerCase());

/** Summarizes the fleet in one sentence, in the past tense if the data is stale. @param {any} status */
function headline({groups, timestampMillis}) {
  const having = state => groups.filter(group => group.state === state).length;
  const [down, switching, adopted] = [having('down'), having('switching'), groups.length - having('not-adopted')];
  if (!adopted) return html`<h1>No group is ${groups.length ? 'adopted' : 'known'} yet</h1>`;
  const takes = many => old() ? 'took' : many === 1 ? 'takes' : 'take';
  const of = many => `${many} of ${count(adopted, 'group')}`;
  const sentence = down ? `${of(down)} ${takes(down)} no writes`
    : switching ? `${of(switching)} ${old() ? 'switched' : switching === 1 ? 'is switching' : 'are switching'}`
    : `${adopted === 1 ? 'The group' : `All ${adopted} groups`} ${takes(adopted)} writes`;
  return html`<h1 class=${down ? 'down' : ''}>${old() ? html`At ${moment(timestampMillis)} ${sentence[0].toLowerCase()}${sentence.slice(1)}` : sentence}</h1>`;
}

/** @param {any[]} groups @param {string} text */
const counts = (groups, text) => html`<ul class="counts">${Object.keys(STATES).map(state => {
  const many = groups.filter(group => group.state === state).length;
  const press = () => {
    give('find', text === state ? '' : state);
    draw(() => document.querySelector('.filter')?.scrollIntoView({block: 'center'}));
  };
  return many
    ? html`<li><button class="state ${state}" aria-pressed=${text === state} @click=${press}>${STATES[state].mark} <b>${many}</b> ${many === 1 ? STATES[state].one : STATES[state].many}</button></li>`
    : nothing;
})}</ul>`;

/** The groups that need an operator, merged by cause: an unreachable site, or the code of the worst problem. @param {any[]} groups */
function causes(groups) {
  const cause = group => group.health.unreachableSites.length ? `site ${group.health.unreachableSites[0]}` : group.problems[0]?.code;
  const needy = groups.filter(group => ['down', 'degraded', 'not-adopted'].includes(group.state)).sort(byUrgency);
  return [...Map.groupBy(needy, group => `${group.state} ${cause(group)}`).values()].flatMap(alike => alike.length >= MANY ? [alike] : alike.map(group => [group]))
    .sort((a, b) => byUrgency(a[0], b[0]));
}

/** @param {any[]} alike */
function needy(alike) {
  const [first] = alike;
  const mark = html`<span class="state ${first.state}">${stateOf(first.state).mark}</span>`;
  const [worst] = first.problems;
  const more = first.problems.length > 1 ? html` <a class="soft" href=${pathOf(first)}>and ${first.problems.length - 1} more</a>` : nothing;
  const [site] = first.health.unreachableSites;
  if (alike.length === 1) return html`<li><a href=${pathOf(first)}>${mark} ${first.name}${first.policy.paused ? ' ‖' : ''}</a> ${worst ? problem({...worst, subject: worst.subject === first.name ? '' : worst.subject}) : stateOf(first.state).one}${more}</li>`;
  return html`<li><a href=${site ? sitePath(site) : `/console/?find=${first.state}`}>${mark} ${alike.length} groups ${stateOf(first.state).many}${site ? `: site ${site} is unreachable` : ''}</a>
    ${worst ? problem(within(first.name, worst)) : nothing}</li>`;
}

/** @param {any} one */
const lastSwitch = one => html`<li>
  ${moment(one.startedAtMillis)}
  <a href=${groupPath(one.group, 'switches', one.epoch)}>${one.group}</a>
  <span>${course(one)}</span>
  <span class="number ${one.outcome === 'in-progress' ? 'state switching' : ''}">${one.outcome === 'in-progress' ? `➜ ${span(Math.max(0, picture().data.timestampMillis - (one.outage?.startedAtMillis ?? one.startedAtMillis)))}` : withoutWrites(one)}</span>
  <span class="cause">${one.origin.cause}</span></li>`;

/** Sets a cell's link and tooltip on hover. Creating a thousand links up front is slower than rendering the rest of the page. @param {any[]} here */
const point = here => event => {
  const group = here[[...event.currentTarget.children].indexOf(event.target)];
  if (group) Object.assign(event.target, {href: pathOf(group), title: group.name, tabIndex: -1});
};

/** One cell per group, grouped by site. Keyboard and screen reader users have the table instead. @param {any[]} groups */
const map = groups => [...Map.groupBy(groups, group => group.site)].sort(([a], [b]) => a < b ? -1 : 1).map(([site, here]) => html`<section class="site">
  <h3>${site ? html`<a href=${sitePath(site)}>${site}</a>` : 'not adopted'} ${here.length}</h3>
  <div class="map" aria-hidden="true" @pointermove=${point(here)} @pointerdown=${point(here)}>${here.map(group => group.state === 'ok' ? WELL : html`<a class=${group.state}>${stateOf(group.state).mark}</a>`)}</div></section>`);
const WELL = html`<a></a>`;

/** @param {any} group @param {number} index @param {number} nowMillis */
const row = (group, index, nowMillis) => html`<div class="row" role="row" aria-rowindex=${index + 2}>
  <span role="cell"><a href=${pathOf(group)}>${group.name}</a>${group.cluster ? html` <span class="soft">${group.cluster}</span>` : nothing}</span>
  <span role="cell" class="state ${group.state}">${stateOf(group.state).mark} ${group.state === 'ok' ? 'healthy' : group.state}</span>
  ${[group.engine, group.primary, group.site, group.primaryAddress, group.epoch, `${group.health.healthyMembers}/${group.health.members}`, span(group.health.maxLagMillis), group.dns,
    group.lastSuccessfulSwitch ? ago(group.lastSuccessfulSwitch.timestampMillis, nowMillis) : 'never'].map(cell => html`<span role="cell">${cell}</span>`)}</div>`;

/** A virtualized table: only the visible rows are in the DOM. @param {any[]} groups @param {number} nowMillis */
function rows(groups, nowMillis) {
  const top = Math.max(0, Math.min(Math.floor(scrolled / ROW), groups.length - ROWS_IN_SIGHT));
  const first = Math.max(0, top - ROWS_AROUND);
  const shown = groups.slice(first, top + ROWS_IN_SIGHT + ROWS_AROUND);
  return html`<div class="table" role="table" aria-label="Groups" aria-rowcount=${groups.length + 1}>
    <div role="rowgroup"><div class="row head" role="row">${HEADS.map(head => html`<span role="columnheader">${head}</span>`)}</div></div>
    <div class="window" role="rowgroup" tabindex="0" aria-label="Rows" @scroll=${event => { scrolled = event.target.scrollTop; draw(); }}>
      <svg width="1" height=${first * ROW} aria-hidden="true"></svg>
      ${shown.map((group, i) => row(group, first + i, nowMillis))}
      <svg width="1" height=${(groups.length - first - shown.length) * ROW} aria-hidden="true"></svg>
    </div></div>`;
}
let scrolled = 0;

const firstAgent = html`<p class="summary">Run an agent next to each database server to register its group. On each host:</p>
<pre>cp /etc/ha-arbiter/samples/ha-agent.yaml /etc/ha-arbiter/agent-NAME.yaml   # and fill it in
ha-agent check --config /etc/ha-arbiter/agent-NAME.yaml
systemctl enable --now ha-agent@NAME</pre>`;

export function fleet() {
  const status = picture().data;
  const log = answer('/v1/log?limit=5', 3_000);
  if (!status) return waiting(picture(), 'the fleet');
  const elsewhere = others();
  const groups = elsewhere.length ? [...status.groups, ...elsewhere.flatMap(groupsOf)] : status.groups;
  if (!groups.length) return html`${headline(status)}${problems(problemsOf(elsewhere))}${firstAgent}`;
  if (!document.querySelector('.window')) scrolled = 0;
  const text = given('find');
  const switches = log.data?.switches.filter(one => one.from) ?? [];
  // The audit log is polled less often than the fleet status.
  const begun = status.groups.filter(group => group.state === 'switching' && !switches.some(one => one.group === group.name && one.epoch === group.epoch)).slice(0, MOST_NEEDY);
  const unwell = causes(groups);
  const found = groups.filter(group => matches(group, text)).sort(byUrgency);
  const mapped = groups.length > 1 && groups.length <= MOST_CELLS;
  const tableLater = mapped && groups.length > SCREEN_OF_CELLS && !document.querySelector('.map');
  if (tableLater) draw();
  return html`
    ${headline({groups, timestampMillis: status.timestampMillis})}
    <div class="title">${counts(groups, text)}<p class="acts">${links({})}${button(status.pause ? 'resume' : 'pause', {}, `${status.pause ? 'Resume' : 'Pause'} ${elsewhere.length ? `cluster ${status.cluster}` : 'the fleet'}`)}</p></div>
    ${problems([...status.problems, ...problemsOf(elsewhere)].sort(worstFirst))}
    ${clusters(status, elsewhere)}
    <div class="two">
      <section><h2>Needs attention</h2><ul class="list needy">
        ${unwell.slice(0, MOST_NEEDY).map(needy)}
        ${unwell.length ? nothing : html`<li class="soft">Nothing.</li>`}
        ${unwell.length > MOST_NEEDY ? html`<li class="soft">${unwell.slice(MOST_NEEDY).flat().length} more are listed first in the table below.</li>` : nothing}</ul></section>
      <section><h2>Recent switches and their time without writes</h2><ul class="list switches">
        ${begun.map(group => html`<li><span class="state switching">➜</span><a href=${pathOf(group)}>${group.name}</a><span>is switching</span></li>`)}
        ${switches.slice(0, MOST_NEEDY - begun.length).map(lastSwitch)}
        ${log.data && !switches.length && !begun.length ? html`<li class="soft">None yet.</li>` : nothing}</ul></section>
    </div>
    ${mapped ? html`<h2>All groups by primary site</h2>${map(groups)}` : nothing}
    ${filter('Filter by name, state, engine, site, address', found.length, groups.length)}
    ${tableLater ? nothing : rows(found, status.timestampMillis)}`;
}
