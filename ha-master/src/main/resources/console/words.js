// @ts-check
import {html, nothing} from './lit-html.js';

/** The group states, worst first. Each has a symbol and a label, so that it does not depend on colour alone. */
export const STATES = {
  down: {mark: '✕', one: 'is not writable', many: 'are not writable'},
  switching: {mark: '➜', one: 'is switching', many: 'are switching'},
  degraded: {mark: '▲', one: 'has a problem', many: 'have a problem'},
  'not-adopted': {mark: '?', one: "isn't adopted", many: "aren't adopted"},
  paused: {mark: '‖', one: 'is paused', many: 'are paused'},
  ok: {mark: '', one: 'is well', many: 'are well'},
};
const RANKS = Object.keys(STATES);

/** The phases of a switch, in order. */
export const PHASES = {
  prepared: 'candidate caught up', start_committed: 'start committed', sealed: 'replicas sealed', drained: 'primary drained',
  candidate_committed: 'candidate committed', promoted: 'new primary writable', dns: 'DNS served'};

/** @param {string} state */
export const stateOf = state => STATES[state] ?? {mark: '?', one: state, many: state};

/** @param {string} state */
export const rank = state => RANKS.indexOf(state);

/** A number with its noun: 1 group, 2 groups. @param {number} many @param {string} one @param {string} [more] */
export const count = (many, one, more = `${one}s`) => `${many} ${many === 1 ? one : more}`;

/** Formats a duration. @param {number | null} ms null if unknown */
export function span(ms) {
  if (ms == null || ms < 0) return '–';
  if (ms < 1 && ms > 0) return `${ms.toFixed(1)} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 100_000) return `${(ms / 1_000).toFixed(1)} s`;
  if (ms < 100 * 60_000) return `${Math.round(ms / 60_000)} min`;
  if (ms < 48 * 3_600_000) return `${Math.round(ms / 3_600_000)} h`;
  return `${Math.round(ms / 86_400_000)} days`;
}

/** Formats the age of a timestamp, relative to the time of the response that contains it. @param {number} ms @param {number} nowMillis */
export const ago = (ms, nowMillis) => nowMillis - ms < 100_000 ? `${Math.max(0, Math.round((nowMillis - ms) / 1_000))} s ago` : `${span(nowMillis - ms)} ago`;

/** A part of an outage; a dash if it is unknown or does not apply. @param {number | null} ms @param {boolean} [lowerBound] */
export const bounded = (ms, lowerBound) => ms == null ? '–' : `${lowerBound ? '≥ ' : ''}${span(ms)}`;

/** A switch's time without writes; its outcome if it has not ended the outage. @param {any} one */
export const withoutWrites = ({outage, outcome}) => !outage ? '–' : outage.totalMillis == null ? outcome : bounded(outage.totalMillis, outage.lowerBound);

/** The columns of an outage. */
export const OUTAGE_HEADS = ['#Without writes', '#Detection', '#Failover'];

/** The cells for {@link OUTAGE_HEADS}. @param {any} one */
export const outageCells = one => [withoutWrites(one), bounded(one.outage?.detectionMillis, one.outage?.lowerBound), bounded(one.outage?.failoverMillis)];

/** An outage that has ended, as a phrase. @param {any} outage */
export const outageText = ({totalMillis, detectionMillis, failoverMillis, lowerBound}) => `${bounded(totalMillis, lowerBound)} without writes (${
  detectionMillis == null ? 'write pause' : `detection ${bounded(detectionMillis, lowerBound)}, failover ${span(failoverMillis)}`})`;

/** Formats the old and the new primary. @param {{from: string, to: string}} one */
export const course = one => `${one.from || 'none'} → ${one.to || '?'}`;

/** The symbol shown before a master's name. @param {any} master */
export const masterMark = master => ({leader: '★ ', unreachable: '✕ '})[master.state] ?? '';

/** @param {number} ms */
export const iso = ms => new Date(ms).toISOString();

/** Formats a timestamp in UTC, with the local time as its tooltip. @param {number} ms @param {'day' | 'time' | 'fine'} how */
export function moment(ms, how = 'time') {
  const at = iso(ms);
  const text = how === 'fine' ? at.slice(11, 23) : how === 'time' ? at.slice(11, 19) : `${at.slice(0, 10)} ${at.slice(11, 19)}`;
  // Computed on hover: the first toLocaleString() call is slower than rendering the rest of the page.
  return html`<time datetime=${at} @mouseenter=${event => { event.target.title = `Local time: ${new Date(ms).toLocaleString()}`; }}>${text}</time>`;
}

/** Maps each severity, worst first, to the state that provides its colour. */
const SEVERITIES = {critical: 'down', warning: 'degraded', info: ''};

/** @param {any} a @param {any} b */
export const worstFirst = (a, b) => Object.keys(SEVERITIES).indexOf(a.severity) - Object.keys(SEVERITIES).indexOf(b.severity);

/** Renders a problem from the API. @param {{code: string, severity: string, subject: string, message: string, remedy?: string}} one */
export const problem = ({code, severity, subject, message, remedy}) => html`<span class="what"><b class="state ${SEVERITIES[severity]}">${severity}</b>
  <code title="hactl explain ${code}">${code}</code> ${subject && `${subject}: `}${message}</span> ${remedy ? html`<span class="todo">${remedy}</span>` : nothing}`;

/** @param {any[]} all @param {(one: any) => any} [action] returns a problem's button */
export const problems = (all, action) => all.length
  ? html`<ul class="problems">${all.map(each => html`<li>${problem(each)}${action?.(each)}</li>`)}</ul>`
  : nothing;

/** @param {string} name @param {...(string | number)} more */
export const groupPath = (name, ...more) => ['/console/groups', encodeURIComponent(name), ...more].join('/');

/** @param {string} name */
export const groupLink = name => html`<a href=${groupPath(name)}>${name}</a>`;

/** @param {string} name */
export const sitePath = name => `/console/sites/${encodeURIComponent(name)}`;

/** Whether the viewport is phone-sized. */
export const narrow = () => matchMedia('screen and (max-width: 640px)').matches;

/** Returns a query parameter, which holds page state. @param {string} name */
export const given = name => new URLSearchParams(location.search).get(name) ?? '';

/**
 * A table that scrolls horizontally on a phone.
 *
 * @param {string} title for screen readers
 * @param {string[]} heads a leading # marks a numeric column, a leading ~ a text column; the header 'Actions' is hidden
 * @param {any[][]} rows
 * @param {boolean} [stacked] true if the cells need no headers, so that a phone can stack them
 */
export function table(title, heads, rows, stacked) {
  const kind = i => heads[i] === 'Actions' ? 'acts' : ({'#': 'number', '~': 'prose'})[heads[i][0]] ?? '';
  return html`<div class="wide" tabindex="0" role="region" aria-label=${title}><table class=${stacked ? 'told' : nothing}>
    <tr>${heads.map((head, i) => html`<th class=${kind(i)}><span class=${head === 'Actions' ? 'unseen' : ''}>${head.replace(/^[#~]/, '')}</span></th>`)}</tr>
    ${rows.map(row => html`<tr>${row.map((cell, i) => html`<td class=${kind(i)}>${cell}</td>`)}</tr>`)}</table></div>`;
}

/** The maximum number of rows in a table. */
export const MOST_ROWS = 200;

/** Reports the number of omitted rows. @param {number} all @param {string} where to find them */
export const leftOut = (all, where) => all > MOST_ROWS ? html`<p class="soft">${all - MOST_ROWS} more: ${where}.</p>` : nothing;

/** The placeholder for a view whose data has not loaded. @param {{error: string | null}} answer @param {string} what */
export const waiting = (answer, what) => html`<p class="wait" role="status">${answer.error ?? `Loading ${what} …`}</p>`;
