// @ts-check
// The audit log of all groups.
import {html, nothing} from './lit-html.js';
import {answer} from './answers.js';
import {give} from './app.js';
import {csv, saveButton} from './share.js';
import {OUTAGE_HEADS, count, given, groupLink, groupPath, iso, moment, outageCells, outageText, table} from './words.js';

const FILTERS = {group: 'Group', member: 'Member', actor: 'Actor (rule or operator)', kind: 'Type'};
const TIMES = {since: 'Since (UTC)', until: 'Until (UTC)'};
const MOST_SWITCHES = 500;
const MOST_EVENTS = 20;
const HOUR_MILLIS = 3_600_000;
/** A burst is at least `least` switches of one kind, each within `gapMillis` of the next. */
const STORM = {least: 5, gapMillis: 2_000};
const HEADS = ['Time (UTC)', 'Group', ...OUTAGE_HEADS, 'From', 'To', 'Type', 'DNS', 'Actor', '~Reason'];

/** @param {string} title @param {any[]} all */
const list = (title, all) => table(title, HEADS, all.map(one => [moment(one.startedAtMillis, 'day'), html`<a href=${groupPath(one.group, 'switches', one.epoch)}>${one.group}</a>`,
  ...outageCells(one), one.from || '–', one.to || '?', one.origin.drill ? `${one.kind} (drill)` : one.kind, one.dns, one.origin.actor, one.origin.cause]), true);

/** Splits the log into bursts and the runs between them. @param {any[]} all newest first */
function stretches(all) {
  const runs = [];
  for (const one of all) {
    const last = runs.at(-1)?.at(-1);
    last && last.kind === one.kind && last.startedAtMillis - one.startedAtMillis <= STORM.gapMillis ? runs.at(-1).push(one) : runs.push([one]);
  }
  const parts = [];
  for (const run of runs) {
    const storm = run.length >= STORM.least && new Set(run.map(one => one.group)).size > 1;
    storm || parts.at(-1)?.storm !== false ? parts.push({storm, all: run}) : parts.at(-1).all.push(...run);
  }
  return parts;
}

/** @param {any[]} all */
function storm(all) {
  const first = all.at(-1);
  const worst = all.map(one => one.outage).filter(outage => outage?.totalMillis != null).sort((a, b) => b.totalMillis - a.totalMillis)[0];
  const open = all.filter(one => one.outcome === 'in-progress').length;
  const sites = [...new Set(all.map(one => one.origin.site))];
  return html`<details class="storm"><summary>${moment(first.startedAtMillis, 'day')} · ${sites.length === 1 && sites[0] ? `site ${sites[0]}, ` : ''}${count(all.length, first.kind)}${worst ? `, the worst ${outageText(worst)}` : ''}${open ? `, ${open} in progress` : ''}</summary>
    ${list(`Burst at log index ${first.events[0].index}`, all)}</details>`;
}

/** The URL of this page, starting one hour before the given time. @param {number} ms */
const earlier = ms => `/console/switches?${new URLSearchParams([...new URLSearchParams(location.search), ['since', iso(ms - HOUR_MILLIS).slice(0, 16)]])}`;

/** The latest switches of all groups, filtered by the query parameters. */
export function switches() {
  const query = new URLSearchParams({limit: String(MOST_SWITCHES)});
  for (const name in FILTERS) if (given(name)) query.set(name, given(name));
  for (const name in TIMES) if (Date.parse(`${given(name)}Z`) > 0) query.set(name, String(Date.parse(`${given(name)}Z`)));
  const asked = answer(`/v1/log?${query}`, 3_000);
  const {switches: all = [], events = [], hasMore, truncatedAtMillis} = asked.data ?? {};
  const failovers = all.filter(one => one.kind === 'failover').length;
  const others = all.filter(one => one.kind !== 'adoption').length - failovers;
  const made = [failovers && count(failovers, 'failover'), others && count(others, `${failovers ? 'other ' : ''}switch`, `${failovers ? 'other ' : ''}switches`)].filter(Boolean).join(' and ');
  const box = (name, title, type) => html`<label>${title} <input type=${type} .value=${given(name)} @change=${event => give(name, event.target.value.trim())}></label>`;
  const rows = () => [['began', 'group', 'outage_ms', 'detection_ms', 'failover_ms', 'lower_bound', 'epoch', 'from', 'to', 'kind', 'outcome', 'dns', 'by', 'cause'],
    ...all.map(one => [iso(one.startedAtMillis), one.group, ...['totalMillis', 'detectionMillis', 'failoverMillis', 'lowerBound'].map(part => one.outage?.[part] ?? ''),
      one.epoch, one.from, one.to, one.kind, one.outcome, one.dns, one.origin.actor, one.origin.cause])];
  return html`<div class="title"><h1>${!asked.data ? 'Switches' : `${hasMore && made ? 'The latest ' : ''}${made || 'No switches'}`}
      ${truncatedAtMillis && !hasMore ? html`<small>since ${moment(truncatedAtMillis, 'day')} UTC; <a href=${earlier(truncatedAtMillis)}>load one more hour</a></small>` : nothing}</h1>
      <p class="acts">${saveButton('CSV', 'switches.csv', () => csv(rows()))} ${saveButton('JSON', 'switches.json', () => JSON.stringify(all, null, 2))}</p></div>
    <p class="filter many">${Object.entries(FILTERS).map(([name, title]) => box(name, title, 'search'))}${Object.entries(TIMES).map(([name, title]) => box(name, title, 'datetime-local'))}</p>
    ${asked.error ? html`<p role="alert">${asked.error}</p>` : nothing}
    ${stretches(all).map(part => part.storm ? storm(part.all) : list(`Switches from log index ${part.all.at(-1).events[0].index}`, part.all))}
    ${events.length ? html`<h2>Other recent events</h2>${table('Other events', ['Time (UTC)', 'Group', 'Event', 'Actor', '~Message'],
      events.slice(0, MOST_EVENTS).map(event => [moment(event.timestampMillis, 'day'), event.group ? groupLink(event.group) : 'the fleet', event.kind, event.actor, event.message]), true)}` : nothing}`;
}
