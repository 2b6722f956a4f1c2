// @ts-check
import {html, nothing} from './lit-html.js';

/** How a group is: a mark and a word, since some people can't tell colours apart. The first is the worst. */
export const STATES = {
  down: {mark: '✕', one: 'takes no writes', many: 'take no writes'},
  switching: {mark: '➜', one: 'is switching', many: 'are switching'},
  degraded: {mark: '▲', one: 'has a problem', many: 'have a problem'},
  'not-adopted': {mark: '?', one: "isn't adopted", many: "aren't adopted"},
  paused: {mark: '‖', one: 'is paused', many: 'are paused'},
  ok: {mark: '', one: 'is well', many: 'are well'},
};
const RANKS = Object.keys(STATES);

/** The phases of a switch, in their order. */
export const PHASES = {
  prepared: 'candidate caught up', start_committed: 'start committed', sealed: 'replicas sealed', drained: 'primary drained',
  candidate_committed: 'choice committed', promoted: 'new primary opened', dns: 'DNS served'};

/** @param {string} state */
export const stateOf = state => STATES[state] ?? {mark: '?', one: state, many: state};

/** @param {string} state */
export const rank = state => RANKS.indexOf(state);

/** A number with its noun: 1 group, 2 groups. @param {number} many @param {string} one @param {string} [more] */
export const count = (many, one, more = `${one}s`) => `${many} ${many === 1 ? one : more}`;

/** A time span for people. @param {number | null} ms null if unknown */
export function span(ms) {
  if (ms == null || ms < 0) return '–';
  if (ms < 1 && ms > 0) return `${ms.toFixed(1)} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 100_000) return `${(ms / 1_000).toFixed(1)} s`;
  if (ms < 100 * 60_000) return `${Math.round(ms / 60_000)} min`;
  if (ms < 48 * 3_600_000) return `${Math.round(ms / 3_600_000)} h`;
  return `${Math.round(ms / 86_400_000)} days`;
}

/** How long ago a moment was, by the clock of the answer that tells of it. @param {number} ms @param {number} nowMillis */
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

/** From which member to which the primary moved. @param {{from: string, to: string}} one */
export const course = one => `${one.from || 'nobody'} → ${one.to || '?'}`;

/** A master's mark, as a part of its name. @param {any} master */
export const masterMark = master => ({leader: '★ ', unreachable: '✕ '})[master.state] ?? '';

/** @param {number} ms */
export const iso = ms => new Date(ms).toISOString();

/** A moment in UTC, with the local time as its title. @param {number} ms @param {'day' | 'time' | 'fine'} how */
export function moment(ms, how = 'time') {
  const at = iso(ms);
  const text = how === 'fine' ? at.slice(11, 23) : how === 'time' ? at.slice(11, 19) : `${at.slice(0, 10)} ${at.slice(11, 19)}`;
  // Made on hover: a browser's first date in words takes longer than the rest of a page.
  return html`<time datetime=${at} @mouseenter=${event => { event.target.title = `here: ${new Date(ms).toLocaleString()}`; }}>${text}</time>`;
}

/** The state whose colour a severity has. The first is the worst. */
const SEVERITIES = {critical: 'down', warning: 'degraded', info: ''};

/** @param {any} a @param {any} b */
export const worstFirst = (a, b) => Object.keys(SEVERITIES).indexOf(a.severity) - Object.keys(SEVERITIES).indexOf(b.severity);

/** One problem of the API. @param {{code: string, severity: string, subject: string, message: string, remedy?: string}} one */
export const problem = ({code, severity, subject, message, remedy}) => html`<span class="what"><b class="state ${SEVERITIES[severity]}">${severity}</b>
  <code title="hactl explain ${code}">${code}</code> ${subject && `${subject}: `}${message}</span> ${remedy ? html`<span class="todo">${remedy}</span>` : nothing}`;

/** @param {any[]} all @param {(one: any) => any} [action] gives a problem's button */
export const problems = (all, action) => all.length
  ? html`<ul class="problems">${all.map(each => html`<li>${problem(each)}${action?.(each)}</li>`)}</ul>`
  : nothing;

/** @param {string} name @param {...(string | number)} more */
export const groupPath = (name, ...more) => ['/console/groups', encodeURIComponent(name), ...more].join('/');

/** @param {string} name */
export const groupLink = name => html`<a href=${groupPath(name)}>${name}</a>`;

/** @param {string} name */
export const sitePath = name => `/console/sites/${encodeURIComponent(name)}`;

/** Whether the page is as narrow as a phone's. */
export const narrow = () => matchMedia('screen and (max-width: 640px)').matches;

/** A part of the page's state, which stands in its address. @param {string} name */
export const given = name => new URLSearchParams(location.search).get(name) ?? '';

/**
 * A table that scrolls sideways on a phone.
 *
 * @param {string} title for screen readers
 * @param {string[]} heads a leading # marks a column of numbers, a leading ~ one of sentences; 'Acts' isn't shown
 * @param {any[][]} rows
 * @param {boolean} [stacked] its cells need no heads, so a phone shows each row in lines
 */
export function table(title, heads, rows, stacked) {
  const kind = i => heads[i] === 'Acts' ? 'acts' : ({'#': 'number', '~': 'prose'})[heads[i][0]] ?? '';
  return html`<div class="wide" tabindex="0" role="region" aria-label=${title}><table class=${stacked ? 'told' : nothing}>
    <tr>${heads.map((head, i) => html`<th class=${kind(i)}><span class=${head === 'Acts' ? 'unseen' : ''}>${head.replace(/^[#~]/, '')}</span></th>`)}</tr>
    ${rows.map(row => html`<tr>${row.map((cell, i) => html`<td class=${kind(i)}>${cell}</td>`)}</tr>`)}</table></div>`;
}

/** A table shows so many rows at most. */
export const MOST_ROWS = 200;

/** Says what a table leaves out. @param {number} all @param {string} where the rest is */
export const leftOut = (all, where) => all > MOST_ROWS ? html`<p class="soft">${all - MOST_ROWS} more: ${where}.</p>` : nothing;

/** What stands in the place of a view whose data isn't there. @param {{error: string | null}} answer @param {string} what */
export const waiting = (answer, what) => html`<p class="wait" role="status">${answer.error ?? `Asking for ${what} …`}</p>`;
