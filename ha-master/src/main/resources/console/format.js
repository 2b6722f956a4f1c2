// @ts-check
import {html, nothing} from './lit-html.js';

/** The group states, worst first. Each has a symbol and a label, so that it does not depend on colour alone. */
export const STATES = {
  down: {symbol: '✕', singular: 'does not accept writes', plural: 'do not accept writes'},
  switching: {symbol: '➜', singular: 'is switching', plural: 'are switching'},
  degraded: {symbol: '▲', singular: 'has a problem', plural: 'have a problem'},
  'not-adopted': {symbol: '?', singular: 'is not adopted', plural: 'are not adopted'},
  observed: {symbol: '○', singular: 'is only observed', plural: 'are only observed'},
  paused: {symbol: '‖', singular: 'is paused', plural: 'are paused'},
  ok: {symbol: '', singular: 'is healthy', plural: 'are healthy'},
};
const RANKS = Object.keys(STATES);

/** The phases of a switch, in order. */
export const PHASES = {
  prepared: 'candidate caught up', start_committed: 'start committed', sealed: 'replicas sealed', drained: 'primary drained',
  candidate_committed: 'candidate committed', promoted: 'new primary writable', dns: 'DNS current'};

/** @param {string} state */
export const stateOf = state => STATES[state] ?? {symbol: '?', singular: state, plural: state};

/** @param {string} state */
export const rank = state => RANKS.indexOf(state);

/**
 * A number with its noun: 1 group, 2 groups. @param {number} number @param {string} singular @param {string} [plural]
 */
export const count = (number, singular, plural = `${singular}s`) => `${number} ${number === 1 ? singular : plural}`;

/** Formats a duration. @param {number | null} ms null if unknown */
export function duration(ms) {
  if (ms == null || ms < 0) return '–';
  if (ms < 1 && ms > 0) return `${ms.toFixed(1)} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 59_950) return `${Number((ms / 1_000).toFixed(1))} s`;
  // From one minute, two units: 2 min 5 s, 3 h 20 min, 4 d 1 h.
  const [large, largeUnit, small, smallUnit] = ms < 3_599_500 ? [60_000, 'min', 1_000, 's'] : ms < 86_370_000 ? [3_600_000, 'h', 60_000, 'min'] : [86_400_000, 'd', 3_600_000, 'h'];
  const rounded = Math.round(ms / small) * small;
  return `${Math.floor(rounded / large)} ${largeUnit}${rounded % large ? ` ${rounded % large / small} ${smallUnit}` : ''}`;
}

/**
 * Formats the age of a timestamp, relative to the time of the response that contains it. @param {number} ms @param
 * {number} nowMillis
 */
export const ago = (ms, nowMillis) => nowMillis - ms < 1_000 ? 'just now' : `${duration(Math.round((nowMillis - ms) / 1_000) * 1_000)} ago`;

/**
 * A part of an outage; a dash if it is unknown or does not apply. @param {number | null} ms @param {boolean}
 * [lowerBound]
 */
export const outageDuration = (ms, lowerBound) => ms == null ? '–' : `${lowerBound ? '≥ ' : ''}${duration(ms)}`;

/** A switch's time without writes; its outcome if it has not ended the outage. @param {any} entry */
export const outageTotal = ({outage, outcome}) => !outage ? '–' : outage.totalMillis == null ? outcome : outageDuration(outage.totalMillis, outage.lowerBound);

/** The columns of an outage. */
export const OUTAGE_HEADERS = ['#Without writes', '#Detection', '#Failover'];

/** The cells for {@link OUTAGE_HEADERS}. @param {any} entry */
export const outageCells = entry => [outageTotal(entry), outageDuration(entry.outage?.detectionMillis, entry.outage?.lowerBound), outageDuration(entry.outage?.failoverMillis)];

/** An outage that has ended, as a phrase. @param {any} outage */
export const outageText = ({totalMillis, detectionMillis, failoverMillis, lowerBound}) => `${outageDuration(totalMillis, lowerBound)} without writes (${
  detectionMillis == null ? 'write pause' : `detection ${outageDuration(detectionMillis, lowerBound)}, failover ${duration(failoverMillis)}`})`;

/** Formats the old and the new primary. @param {{from: string, to: string}} entry */
export const transition = entry => `${entry.from || 'none'} → ${entry.to || '?'}`;

/** The symbol shown before a master's name. @param {any} master */
export const masterSymbol = master => ({leader: '★ ', unreachable: '✕ '})[master.state] ?? '';

/** @param {number} ms */
export const iso = ms => new Date(ms).toISOString();

/**
 * Formats a timestamp in UTC, with the local time as its tooltip. @param {number} ms @param {'day' | 'time' | 'millis'}
 * precision
 */
export function timestamp(ms, precision = 'time') {
  const utc = iso(ms);
  const text = precision === 'millis' ? utc.slice(11, 23) : precision === 'time' ? utc.slice(11, 19) : `${utc.slice(0, 10)} ${utc.slice(11, 19)}`;
  // Computed on hover: the first toLocaleString() call is slower than rendering the rest of the page.
  return html`<time datetime=${utc} @mouseenter=${event => { event.target.title = `Local time: ${new Date(ms).toLocaleString()}`; }}>${text}</time>`;
}

/** Maps each severity, worst first, to the state that provides its colour. */
const SEVERITIES = {critical: 'down', warning: 'degraded', info: '', acknowledged: ''};

/** @param {any} a @param {any} b */
export const worstFirst = (a, b) => Object.keys(SEVERITIES).indexOf(a.severity) - Object.keys(SEVERITIES).indexOf(b.severity);

/**
 * Renders a problem from the API. @param {{code: string, severity: string, subject: string, message: string, remedy?:
 * string}} problem
 */
export const problem = ({code, severity, subject, message, remedy}) => html`<span class="message"><b class="state ${SEVERITIES[severity]}">${severity}</b>
  <code title="hactl explain ${code}">${code}</code> ${subject && `${subject}: `}${message}</span> ${remedy ? html`<span class="remedy">${remedy}</span>` : nothing}`;

/**
 * Lists problems; those that differ only in their subject share a line. @param {any[]} all @param {(problem: any) =>
 * any} [action] returns a problem's button
 */
const folded = (all, action) => html`<ul class="problems">${[...Map.groupBy(all, item => [item.severity, item.code, item.message, item.remedy].join()).values()].map(same =>
  html`<li>${problem({...same[0], subject: same.map(item => item.subject).join(', ')})}${action?.(same[0])}</li>`)}</ul>`;

/** Acknowledged warnings are collapsed. @param {any[]} all @param {(problem: any) => any} [action] */
export function problems(all, action) {
  const {true: accepted, false: open} = Object.groupBy(all, item => item.severity === 'acknowledged');
  return html`${open ? folded(open, action) : nothing}${accepted ? html`<details class="acknowledged"><summary>${count(accepted.length, 'acknowledged warning')}</summary>${folded(accepted)}</details>` : nothing}`;
}

/** @param {any} group */
export const isCritical = group => group.problems[0]?.severity === 'critical';

/** The class that colours a group. A critical problem is red even while the group accepts writes. @param {any} group */
export const colour = group => isCritical(group) && ['ok', 'degraded'].includes(group.state) ? 'down' : group.state;

/** @param {string} name @param {...(string | number)} segments */
export const groupPath = (name, ...segments) => ['/console/groups', encodeURIComponent(name), ...segments].join('/');

/** @param {string} name */
export const groupLink = name => html`<a href=${groupPath(name)}>${name}</a>`;

/** @param {string} name */
export const sitePath = name => `/console/sites/${encodeURIComponent(name)}`;

/** Whether the viewport is phone-sized. */
export const isNarrow = () => matchMedia('screen and (max-width: 640px)').matches;

/** Returns a query parameter, which holds page state. @param {string} name */
export const queryParam = name => new URLSearchParams(location.search).get(name) ?? '';

/**
 * A table that scrolls horizontally on a phone.
 *
 * @param {string} title for screen readers
 * @param {string[]} headers a leading # marks a numeric column, a leading ~ a text column; the header 'Actions' is
 *     hidden
 * @param {any[][]} rows
 * @param {boolean} [stacked] true if the cells need no headers, so that a phone can stack them
 */
export function table(title, headers, rows, stacked) {
  const kind = i => headers[i] === 'Actions' ? 'actions' : ({'#': 'number', '~': 'prose'})[headers[i][0]] ?? '';
  return html`<div class="scroll" tabindex="0" role="region" aria-label=${title}><table class=${stacked ? 'stacked' : nothing}>
    <tr>${headers.map((header, i) => html`<th class=${kind(i)}><span class=${header === 'Actions' ? 'visually-hidden' : ''}>${header.replace(/^[#~]/, '')}</span></th>`)}</tr>
    ${rows.map(row => html`<tr>${row.map((cell, i) => html`<td class=${kind(i)}>${cell}</td>`)}</tr>`)}</table></div>`;
}

/** The maximum number of rows in a table. */
export const MAX_ROWS = 200;

/** Reports the number of omitted rows. @param {number} total @param {string} hint where to find them */
export const omittedRows = (total, hint) => total > MAX_ROWS ? html`<p class="muted">${total - MAX_ROWS} more: ${hint}.</p>` : nothing;

/**
 * The placeholder for a view whose data has not loaded. @param {{error: string | null}} resource @param {string} name
 */
export const placeholder = (resource, name) => html`<p class="loading" role="status">${resource.error ?? `Loading ${name} …`}</p>`;
