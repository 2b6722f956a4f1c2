// @ts-check
// The page of one switch, in progress or finished.
import {html, nothing, svg} from './lit-html.js';
import {button} from './dialog.js';
import {fleetStatus, poll} from './api.js';
import {groupRecords} from './dns.js';
import {copyButton, links, pageUrl, withPositions} from './share.js';
import {PHASES, duration, groupLink, isNarrow, iso, outageText, outageTotal, placeholder, table, timestamp, transition} from './format.js';

/**
 * The timeline's width, the left offset of its bars, and the space for the last duration label. A phone omits the start
 * times.
 */
const DESKTOP = {width: 920, left: 230, right: 70};
const PHONE = {width: 350, left: 140, right: 56};
const ROW_HEIGHT = 26;
/** A phase with a larger share of the total time is compressed, so that short phases remain visible. */
const MAX_SHARE = 0.75;

/**
 * The phases as the leader measured them, or else the intervals between log entries. @param {any} entry @param {any}
 * live the group, while the switch runs
 */
function bars(entry, live) {
  const since = ms => Math.max(0, ms - entry.events[0].timestampMillis);
  const steps = entry.events;
  const all = entry.timeline?.length
    ? entry.timeline.map(phase => ({...phase, name: PHASES[phase.name] ?? phase.name}))
    : steps.slice(1).map((event, i) => ({name: event.kind.replaceAll('-', ' '), fromMillis: since(steps[i].timestampMillis), toMillis: since(event.timestampMillis)}));
  const end = all.at(-1)?.toMillis ?? 0;
  if (live) all.push({name: `➜ ${live.phase}`, fromMillis: end, toMillis: end + live.phaseMillis});
  if (entry.outage?.detectionMillis == null) return all;
  // A switch that supersedes another begins later than the end of detection.
  const detected = entry.outage.detectionMillis;
  const start = Math.max(detected, entry.startedAtMillis - entry.outage.startedAtMillis);
  return [{name: 'detection', fromMillis: 0, toMillis: detected}, ...start > detected ? [{name: 'earlier attempts', fromMillis: detected, toMillis: start}] : [],
    ...all.map(bar => ({name: bar.name, fromMillis: start + bar.fromMillis, toMillis: start + bar.toMillis}))];
}

/** @param {{name: string, fromMillis: number, toMillis: number}[]} all */
function timeline(all) {
  if (!all.length) return nothing;
  const {width, left, right} = isNarrow() ? PHONE : DESKTOP;
  const length = bar => bar.toMillis - bar.fromMillis;
  const end = Math.max(1, ...all.map(bar => bar.toMillis));
  const long = all.find(bar => length(bar) > MAX_SHARE * end && length(bar) < end);
  // The compressed phase is as wide as all others together.
  const omittedMillis = long ? 2 * length(long) - end : 0;
  const x = ms => left + (ms - (long ? omittedMillis * Math.min(1, Math.max(0, ms - long.fromMillis) / length(long)) : 0)) * (width - left - right) / (end - omittedMillis);
  return html`<h2>Timeline</h2><div class="scroll" tabindex="0" role="region" aria-label="Timeline"><svg class="timeline" viewBox="0 0 ${width} ${all.length * ROW_HEIGHT + 4}" width=${width} role="img"
    aria-label=${all.map(bar => `${bar.name}: ${duration(length(bar))}`).join(', ')}>${all.map((bar, i) => svg`<g transform="translate(0 ${i * ROW_HEIGHT})">
      <line class="tick" x1="0" x2=${width} y1=${ROW_HEIGHT} y2=${ROW_HEIGHT}/><text y="17">${bar.name}</text>
      ${isNarrow() ? nothing : svg`<text class="small" x=${left - 12} y="17" text-anchor="end">+${duration(bar.fromMillis)}</text>`}
      <rect class="bar" x=${x(bar.fromMillis)} y="5" width=${Math.max(2, x(bar.toMillis) - x(bar.fromMillis))} height="16" rx="2"/>
      ${bar === long ? svg`<path class="axis-break" d="M${x(bar.fromMillis + length(bar) / 2)} 4 l-6 18 m14 -18 l-6 18"/>` : nothing}
      <text x=${x(bar.toMillis) + 8} y="17">${duration(length(bar))}</text></g>`)}</svg></div>`;
}

/** @param {any} entry */
const kindAndOutcome = entry => `${entry.kind}${entry.origin.drill ? ' (drill)' : ''}, ${entry.outcome}`;

/** @param {any} entry */
const outage = ({outage, outcome}) => !outage ? '' : outage.totalMillis != null ? `${outageText(outage)}. `
  : `No writes since ${iso(outage.startedAtMillis).slice(11, 19)} UTC${outage.lowerBound ? ' or earlier' : ''}${outcome === 'superseded' ? '; a later switch continues this outage' : ''}. `;

/** A plain-text summary of the switch. @param {any} entry */
const summary = entry => `${outage(entry)}${transition(entry)}${entry.outcome === 'completed' ? '' : ` (${entry.outcome})`}. Reason: ${entry.origin.cause}.`
  + (entry.safety.dataLossAccepted ? ' An operator accepted that acknowledged writes may be lost.' : '') + (entry.safety.proof ? ` Acknowledged writes: ${entry.safety.proof}.` : '');

/** Escapes Markdown in text from operators and servers. @param {string} text */
const escapeMarkdown = text => text.replace(/\s+/g, ' ').replace(/[\\`*_[\]<>!|@#]/g, '\\$&');

/** The switch as Markdown, for a ticket. @param {any} entry */
const markdown = entry => [
  `**${escapeMarkdown(entry.group)}, switch ${entry.epoch}** (${kindAndOutcome(entry)})`, '', escapeMarkdown(summary(entry)), '',
  `- Started: ${iso(entry.startedAtMillis)}`, `- Initiated by: ${escapeMarkdown(entry.origin.actor)}`, `- DNS: ${entry.dns}`,
  ...Object.entries(entry.evidence).map(([member, state]) => `- State of ${escapeMarkdown(member)}: ${escapeMarkdown(state)}`), '',
  '| time | step | message | log index |', '| --- | --- | --- | --- |',
  ...entry.events.map(event => `| ${iso(event.timestampMillis)} | ${event.kind} | ${escapeMarkdown(event.message)} | ${event.index} |`), '',
  pageUrl()].join('\n');

/** @param {string} group @param {string} epoch */
export function switchDetails(group, epoch) {
  const resource = poll(`/v1/log?group=${encodeURIComponent(group)}&epoch=${encodeURIComponent(epoch)}`, 2_000);
  const groupSummary = fleetStatus().data?.groups.find(item => item.name === group);
  const path = `/v1/groups/${encodeURIComponent(group)}`;
  // The group's live state adds detail only for its latest switch.
  const live = groupSummary?.epoch === Number(epoch) ? poll(path, 1_000).data : null;
  if (!resource.data) return placeholder(resource, 'the switch');
  const entry = resource.data.switches[0];
  if (!entry) return html`<h1>The audit log has no switch ${epoch} of ${groupLink(group)}</h1><p class="muted">A switch that is being prepared appears here once it begins.</p>`;
  const running = entry.outcome === 'in-progress' && live?.phase !== 'steady' ? live : null;
  const why = live && poll(`${path}/why`, 3_000).data;
  const subject = {group, epoch: entry.epoch};
  return html`
    <p class="breadcrumbs">${groupLink(group)} / switch ${epoch}</p>
    <h1>${transition(entry)}${entry.outage?.totalMillis == null ? '' : `: ${outageTotal(entry)} without writes`} <small>${kindAndOutcome(entry)}</small></h1>
    <p class="summary">${summary(entry)}</p>
    ${running ? html`<p class="summary state switching">➜ ${running.phaseDetail}${groupSummary.lastSuccessfulSwitch ? ` Previous switch: ${outageText(groupSummary.lastSuccessfulSwitch.outage)}.` : ''}</p>` : nothing}
    <dl><dt>Started</dt><dd>${timestamp(entry.startedAtMillis, 'day')} UTC</dd><dt>Initiated by</dt><dd>${entry.origin.actor}</dd><dt>DNS</dt><dd>${entry.dns}${entry.outage?.dnsDelayMillis ? `, confirmed ${duration(entry.outage.dnsDelayMillis)} after writes resumed` : ''}</dd></dl>
    <p class="actions">${copyButton('Copy as Markdown', () => markdown(entry))}
      ${why?.problems.some(item => item.code === 'FAILOVER_COOLDOWN') ? button('clear-cooldown', subject) : nothing}${links({group})}</p>
    ${timeline(bars(entry, running))}
    ${entry.timeline?.some(phase => phase.name === 'prepared') ? html`<p class="muted">Writes continued while the candidate caught up. That time is not part of the write pause.</p>` : nothing}
    <div class="columns">
      ${Object.keys(entry.evidence).length ? html`<section><h2>Member states at the start</h2>${table('Evidence', ['Member', '~State'], Object.entries(entry.evidence).map(([member, state]) => [member, withPositions(state)]), true)}</section>` : nothing}
      ${live?.dns.desired.length ? html`<section><h2>Current DNS state by server</h2>${groupRecords(live.dns)}</section>` : nothing}</div>
    <h2>Steps and hooks</h2>${table('Steps', ['Time', '#Elapsed', 'Step', '~Message', '#Log index'],
      entry.events.map(event => [timestamp(event.timestampMillis, 'millis'), duration(event.timestampMillis - entry.events[0].timestampMillis), event.kind, event.message, event.index]), true)}`;
}
