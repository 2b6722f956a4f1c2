// @ts-check
// The page of one switch, in progress or finished.
import {html, nothing, svg} from './lit-html.js';
import {button} from './act.js';
import {answer, picture} from './answers.js';
import {groupNames} from './names.js';
import {address, copyButton, links} from './share.js';
import {PHASES, course, groupLink, iso, moment, narrow, outageText, span, table, waiting, withoutWrites} from './words.js';

/** The timeline's width, the left offset of its bars, and the space for the last duration label. A phone omits the start times. */
const DESK = {wide: 920, left: 230, right: 70};
const PHONE = {wide: 350, left: 140, right: 56};
const ROW = 26;
/** A phase with a larger share of the total time is compressed, so that short phases remain visible. */
const LONGEST_SHARE = 0.75;

/** The phases as the leader measured them, or else the intervals between log entries. @param {any} one @param {any} now the group, while the switch runs */
function bars(one, now) {
  const since = ms => Math.max(0, ms - one.events[0].timestampMillis);
  const steps = one.events.filter(event => event.kind !== 'note');
  const all = one.timeline?.length
    ? one.timeline.map(phase => ({...phase, name: PHASES[phase.name] ?? phase.name}))
    : steps.slice(1).map((event, i) => ({name: event.kind.replaceAll('-', ' '), fromMillis: since(steps[i].timestampMillis), toMillis: since(event.timestampMillis)}));
  const end = all.at(-1)?.toMillis ?? 0;
  if (now) all.push({name: `➜ ${now.phase}`, fromMillis: end, toMillis: end + now.phaseMillis});
  if (one.outage?.detectionMillis == null) return all;
  // A switch that supersedes another begins later than the end of detection.
  const detected = one.outage.detectionMillis;
  const began = Math.max(detected, one.startedAtMillis - one.outage.startedAtMillis);
  return [{name: 'detection', fromMillis: 0, toMillis: detected}, ...began > detected ? [{name: 'earlier attempts', fromMillis: detected, toMillis: began}] : [],
    ...all.map(bar => ({name: bar.name, fromMillis: began + bar.fromMillis, toMillis: began + bar.toMillis}))];
}

/** @param {{name: string, fromMillis: number, toMillis: number}[]} all */
function timeline(all) {
  if (!all.length) return nothing;
  const {wide, left, right} = narrow() ? PHONE : DESK;
  const length = bar => bar.toMillis - bar.fromMillis;
  const end = Math.max(1, ...all.map(bar => bar.toMillis));
  const long = all.find(bar => length(bar) > LONGEST_SHARE * end && length(bar) < end);
  // The compressed phase is as wide as all others together.
  const saved = long ? 2 * length(long) - end : 0;
  const x = ms => left + (ms - (long ? saved * Math.min(1, Math.max(0, ms - long.fromMillis) / length(long)) : 0)) * (wide - left - right) / (end - saved);
  return html`<h2>Timeline</h2><div class="wide" tabindex="0" role="region" aria-label="Timeline"><svg class="timeline" viewBox="0 0 ${wide} ${all.length * ROW + 4}" width=${wide} role="img"
    aria-label=${all.map(bar => `${bar.name}: ${span(length(bar))}`).join(', ')}>${all.map((bar, i) => svg`<g transform="translate(0 ${i * ROW})">
      <line class="tick" x1="0" x2=${wide} y1=${ROW} y2=${ROW}/><text y="17">${bar.name}</text>
      ${narrow() ? nothing : svg`<text class="small" x=${left - 12} y="17" text-anchor="end">+${Math.round(bar.fromMillis)} ms</text>`}
      <rect class="bar" x=${x(bar.fromMillis)} y="5" width=${Math.max(2, x(bar.toMillis) - x(bar.fromMillis))} height="16" rx="2"/>
      ${bar === long ? svg`<path class="fold" d="M${x(bar.fromMillis + length(bar) / 2)} 4 l-6 18 m14 -18 l-6 18"/>` : nothing}
      <text x=${x(bar.toMillis) + 8} y="17">${span(length(bar))}</text></g>`)}</svg></div>`;
}

/** @param {any} one */
const ending = one => `${one.kind}${one.origin.drill ? ' (drill)' : ''}, ${one.outcome}`;

/** @param {any} one */
const outage = ({outage, outcome}) => !outage ? '' : outage.totalMillis != null ? `${outageText(outage)}. `
  : `No writes since ${iso(outage.startedAtMillis).slice(11, 19)} UTC${outage.lowerBound ? ' or earlier' : ''}${outcome === 'superseded' ? '; a later switch continues this outage' : ''}. `;

/** A plain-text summary of the switch. @param {any} one */
const sentence = one => `${outage(one)}${course(one)}${one.outcome === 'completed' ? '' : ` (${one.outcome})`}, because: ${one.origin.cause}.`
  + (one.safety.dataLossAccepted ? ' An operator accepted that acknowledged writes may be lost.' : '') + (one.safety.proof ? ` Acknowledged writes: ${one.safety.proof}.` : '');

/** Escapes Markdown in text from operators and servers. @param {string} text */
const plain = text => text.replace(/\s+/g, ' ').replace(/[\\`*_[\]<>!|@#]/g, '\\$&');

/** The switch as Markdown, for a ticket. @param {any} one */
const markdown = one => [
  `**${plain(one.group)}, switch ${one.epoch}** (${ending(one)})`, '', plain(sentence(one)), '',
  `- When: ${iso(one.startedAtMillis)}`, `- Decided by: ${plain(one.origin.actor)}`, `- DNS: ${one.dns}`,
  ...Object.entries(one.evidence).map(([member, was]) => `- Seen of ${plain(member)}: ${plain(was)}`), '',
  '| time | step | what happened | log index |', '| --- | --- | --- | --- |',
  ...one.events.map(event => `| ${iso(event.timestampMillis)} | ${event.kind} | ${plain(said(event))} | ${event.index} |`), '',
  address()].join('\n');

/** @param {any} event */
const said = event => event.kind === 'note' ? `${event.actor}: ${event.message}` : event.message;

/** @param {string} group @param {string} epoch */
export function oneSwitch(group, epoch) {
  const asked = answer(`/v1/log?group=${encodeURIComponent(group)}&epoch=${encodeURIComponent(epoch)}`, 2_000);
  const line = picture().data?.groups.find(each => each.name === group);
  const path = `/v1/groups/${encodeURIComponent(group)}`;
  // The group's live state adds detail only for its latest switch.
  const now = line?.epoch === Number(epoch) ? answer(path, 1_000).data : null;
  if (!asked.data) return waiting(asked, 'the switch');
  const one = asked.data.switches[0];
  if (!one) return html`<h1>The audit log has no switch ${epoch} of ${groupLink(group)}</h1><p class="soft">A switch that is being prepared appears here once it begins.</p>`;
  const running = one.outcome === 'in-progress' && now?.phase !== 'steady' ? now : null;
  const why = now && answer(`${path}/why`, 3_000).data;
  const about = {group, epoch: one.epoch};
  return html`
    <p class="crumbs">${groupLink(group)} / switch ${epoch}</p>
    <h1>${course(one)}${one.outage?.totalMillis == null ? '' : `: ${withoutWrites(one)} without writes`} <small>${ending(one)}</small></h1>
    <p class="summary">${sentence(one)}</p>
    ${running ? html`<p class="summary state switching">➜ ${running.phaseDetail}${line.lastSuccessfulSwitch ? ` The previous switch: ${outageText(line.lastSuccessfulSwitch.outage)}.` : ''}</p>` : nothing}
    <dl><dt>When</dt><dd>${moment(one.startedAtMillis, 'day')} UTC</dd><dt>Decided by</dt><dd>${one.origin.actor}</dd><dt>DNS</dt><dd>${one.dns}${one.outage?.dnsDelayMillis ? `, confirmed ${span(one.outage.dnsDelayMillis)} after writes resumed` : ''}</dd></dl>
    <p class="acts">${copyButton('Copy as Markdown', () => markdown(one))} ${line ? button('note', about) : nothing}
      ${why?.problems.some(each => each.code === 'FAILOVER_COOLDOWN') ? button('ack', about) : nothing}${links({group})}</p>
    ${timeline(bars(one, running))}
    ${one.timeline?.some(phase => phase.name === 'prepared') ? html`<p class="soft">Clients still wrote while the candidate caught up. That time is not part of the write pause.</p>` : nothing}
    <div class="two">
      ${Object.keys(one.evidence).length ? html`<section><h2>Member states at the start</h2>${table('Evidence', ['Member', '~State'], Object.entries(one.evidence), true)}</section>` : nothing}
      ${now?.dns.desired.length ? html`<section><h2>Current DNS state by server</h2>${groupNames(now.dns)}</section>` : nothing}</div>
    <h2>Steps, hooks and notes</h2>${table('Steps', ['Time', '#After', 'Step', '~What happened', '#Log index'],
      one.events.map(event => [moment(event.timestampMillis, 'fine'), span(event.timestampMillis - one.events[0].timestampMillis), event.kind, said(event), event.index]), true)}`;
}
