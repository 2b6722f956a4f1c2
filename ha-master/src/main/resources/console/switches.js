// @ts-check
// The audit log of all groups.
import {html, nothing} from './lit-html.js';
import {poll} from './api.js';
import {setQueryParam} from './page.js';
import {csv, saveButton} from './share.js';
import {OUTAGE_HEADERS, count, groupLink, groupPath, iso, outageCells, outageText, queryParam, table, timestamp} from './format.js';

const FILTERS = {group: 'Group', member: 'Member', actor: 'Actor (rule or operator)', kind: 'Type'};
const TIMES = {since: 'Since (UTC)', until: 'Until (UTC)'};
const MAX_SWITCHES = 500;
const MAX_EVENTS = 20;
const HOUR_MILLIS = 3_600_000;
/** A burst is at least `minSize` switches of one kind, each within `gapMillis` of the next. */
const BURST = {minSize: 5, gapMillis: 2_000};
const HEADERS = ['Time (UTC)', 'Group', ...OUTAGE_HEADERS, 'From', 'To', 'Type', 'DNS', 'Actor', '~Reason'];

/** @param {string} title @param {any[]} all */
const list = (title, all) => table(title, HEADERS, all.map(entry => [timestamp(entry.startedAtMillis, 'day'), html`<a href=${groupPath(entry.group, 'switches', entry.epoch)}>${entry.group}</a>`,
  ...outageCells(entry), entry.from || '–', entry.to || '?', entry.origin.drill ? `${entry.kind} (drill)` : entry.kind, entry.dns, entry.origin.actor, entry.origin.cause]), true);

/** Splits the log into bursts and the runs between them. @param {any[]} all newest first */
function splitBursts(all) {
  const runs = [];
  for (const entry of all) {
    const last = runs.at(-1)?.at(-1);
    last && last.kind === entry.kind && last.startedAtMillis - entry.startedAtMillis <= BURST.gapMillis ? runs.at(-1).push(entry) : runs.push([entry]);
  }
  const parts = [];
  for (const run of runs) {
    const isBurst = run.length >= BURST.minSize && new Set(run.map(entry => entry.group)).size > 1;
    isBurst || parts.at(-1)?.isBurst !== false ? parts.push({isBurst, entries: run}) : parts.at(-1).entries.push(...run);
  }
  return parts;
}

/** @param {any[]} all */
function burst(all) {
  const first = all.at(-1);
  const worst = all.map(entry => entry.outage).filter(outage => outage?.totalMillis != null).sort((a, b) => b.totalMillis - a.totalMillis)[0];
  const running = all.filter(entry => entry.outcome === 'in-progress').length;
  const sites = [...new Set(all.map(entry => entry.origin.site))];
  return html`<details class="burst"><summary>${timestamp(first.startedAtMillis, 'day')} · ${sites.length === 1 && sites[0] ? `site ${sites[0]}, ` : ''}${count(all.length, first.kind)}${worst ? `, the worst ${outageText(worst)}` : ''}${running ? `, ${running} in progress` : ''}</summary>
    ${list(`Burst at log index ${first.events[0].index}`, all)}</details>`;
}

/** The URL of this page, starting one hour before the given time. @param {number} ms */
const earlier = ms => `/console/switches?${new URLSearchParams([...new URLSearchParams(location.search), ['since', iso(ms - HOUR_MILLIS).slice(0, 16)]])}`;

/** The latest switches of all groups, filtered by the query parameters. */
export function switches() {
  const query = new URLSearchParams({limit: String(MAX_SWITCHES)});
  for (const name in FILTERS) if (queryParam(name)) query.set(name, queryParam(name));
  for (const name in TIMES) if (Date.parse(`${queryParam(name)}Z`) > 0) query.set(name, String(Date.parse(`${queryParam(name)}Z`)));
  const resource = poll(`/v1/log?${query}`, 3_000);
  const {switches: all = [], events = [], hasMore, truncatedAtMillis} = resource.data ?? {};
  const failovers = all.filter(entry => entry.kind === 'failover').length;
  const others = all.filter(entry => entry.kind !== 'adoption').length - failovers;
  const totals = [failovers && count(failovers, 'failover'), others && count(others, `${failovers ? 'other ' : ''}switch`, `${failovers ? 'other ' : ''}switches`)].filter(Boolean).join(' and ');
  const field = (name, title, type) => html`<label>${title} <input type=${type} .value=${queryParam(name)} @change=${event => setQueryParam(name, event.target.value.trim())}></label>`;
  const rows = () => [['started_at', 'group', 'outage_ms', 'detection_ms', 'failover_ms', 'lower_bound', 'epoch', 'from', 'to', 'kind', 'outcome', 'dns', 'actor', 'cause'],
    ...all.map(entry => [iso(entry.startedAtMillis), entry.group, ...['totalMillis', 'detectionMillis', 'failoverMillis', 'lowerBound'].map(part => entry.outage?.[part] ?? ''),
      entry.epoch, entry.from, entry.to, entry.kind, entry.outcome, entry.dns, entry.origin.actor, entry.origin.cause])];
  return html`<div class="title"><h1>${!resource.data ? 'Switches' : `${hasMore && totals ? 'The latest ' : ''}${totals || 'No switches'}`}
      ${truncatedAtMillis && !hasMore ? html`<small>since ${timestamp(truncatedAtMillis, 'day')} UTC; <a href=${earlier(truncatedAtMillis)}>load one more hour</a></small>` : nothing}</h1>
      <p class="actions">${saveButton('CSV', 'switches.csv', () => csv(rows()))} ${saveButton('JSON', 'switches.json', () => JSON.stringify(all, null, 2))}</p></div>
    <p class="filter multiple">${Object.entries(FILTERS).map(([name, title]) => field(name, title, 'search'))}${Object.entries(TIMES).map(([name, title]) => field(name, title, 'datetime-local'))}</p>
    ${resource.error ? html`<p role="alert">${resource.error}</p>` : nothing}
    ${splitBursts(all).map(part => part.isBurst ? burst(part.entries) : list(`Switches from log index ${part.entries.at(-1).events[0].index}`, part.entries))}
    ${events.length ? html`<h2>Other recent events</h2>${table('Other events', ['Time (UTC)', 'Group', 'Event', 'Actor', '~Message'],
      events.slice(0, MAX_EVENTS).map(event => [timestamp(event.timestampMillis, 'day'), event.group ? groupLink(event.group) : 'the fleet', event.kind, event.actor, event.message]), true)}` : nothing}`;
}
