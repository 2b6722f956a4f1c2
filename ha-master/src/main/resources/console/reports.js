// @ts-check
import {html, nothing} from './lit-html.js';
import {button} from './dialog.js';
import {fleetStatus, poll} from './api.js';
import {filter} from './page.js';
import {csv, saveButton} from './share.js';
import {MAX_ROWS, OUTAGE_HEADERS, PHASES, ago, count, duration, groupLink, groupPath, iso, omittedRows, outageCells, outageDuration, placeholder, queryParam, table, timestamp, transition} from './format.js';

const DAY_MILLIS = 86_400_000;
const DAYS = [1, 7, 30, 90, 365];
const ORDER = Object.keys(PHASES);
/** The report's start time is rounded to this step, so that the request URL stays stable. */
const STEP_MILLIS = 600_000;

/** @param {number} days */
const period = days => days === 1 ? '1 day' : `${days} days`;

/** @param {number} ratio */
const nines = ratio => ratio >= 1 ? '∞' : (Math.floor(-Math.log10(1 - ratio) * 10) / 10).toFixed(1);

/** Formats a number of groups as the subject of a sentence. @param {number} number @param {number} total */
const groupsPhrase = (number, total) => !number ? 'No group' : number === total ? 'Every group' : `${number} of ${total} groups`;

/** @param {string} title @param {any[]} lines @param {(name: string) => any} show */
const availability = (title, lines, show) => html`<h2>${title}</h2>${table(title, ['Name', '#Without writes', '#Availability', '#Nines', '#Error budget', 'Target', '#Failures', '#Switchovers', '#Longest'],
  lines.map(line => [show(line.name), outageDuration(line.downMillis, line.lowerBound), `${(Math.floor(line.availability * 1e7) / 1e5).toFixed(5)} %`, nines(line.availability), duration(line.budgetMillis),
    line.targetMet ? 'met' : html`<span class="state degraded">▲ missed</span>`, line.failures, line.switchovers, duration(line.maxMillis)]))}`;

/** The rows of the capacity table, unless more have a forecast. */
const FULLEST_ROWS = 20;

/** @param {any[]} all the earliest exhaustion first, then the fullest */
function capacityTable(all) {
  const shown = all.filter((row, index) => index < FULLEST_ROWS || row.exhaustedAtMillis != null);
  const forecast = row => row.exhaustedAtMillis != null ? html`<span class="state degraded">▲ ${iso(row.exhaustedAtMillis).slice(0, 10)}</span>` : row.growthPerDay == null ? 'too little history' : 'not expected';
  return html`<h2>Capacity, most urgent first</h2>${table('Capacity', ['Group', 'Resource', 'Member', '#Used', '#Growth per day', 'Exhausted (UTC)'], shown.slice(0, MAX_ROWS).map(row => [
    groupLink(row.group), row.resource, row.member, `${Math.round(100 * row.used / row.limit)} %`, row.growthPerDay == null ? '–' : `${(100 * row.growthPerDay).toFixed(2)} %`, forecast(row)]))}${omittedRows(shown.length, 'hactl report')}`;
}

/** The availability report. */
export function reports() {
  const days = DAYS.find(item => String(item) === queryParam('days')) ?? 30;
  const status = fleetStatus().data;
  if (!status) return placeholder(fleetStatus(), 'the report');
  const resource = poll(`/v1/report?since=${Math.floor(status.timestampMillis / STEP_MILLIS) * STEP_MILLIS - days * DAY_MILLIS}`, 60_000);
  if (!resource.data) return placeholder(resource, 'the report');
  const {groups, sites, outages, phases, fromMillis, targetPercent, capacity} = resource.data;
  const worst = groups.filter(group => group.downMillis).sort((a, b) => a.availability - b.availability);
  const failures = groups.reduce((sum, line) => sum + line.failures, 0);
  const rows = () => [['kind', 'name', 'availability', 'observed_ms', 'down_ms', 'failures', 'switchovers', 'longest_ms'], ...Object.entries({site: sites, group: groups})
    .flatMap(([kind, lines]) => lines.map(line => [kind, line.name, line.availability, line.observedMillis, line.downMillis, line.failures, line.switchovers, line.maxMillis]))];
  return html`<div class="title"><h1>${failures ? count(failures, 'failure') : 'No failures'} in ${period(days)} ${fromMillis && groups.length ? html`<small>measured since ${timestamp(fromMillis, 'day')} UTC</small>` : nothing}</h1>
      <p class="actions">${DAYS.map(item => html`<a class="choice" aria-current=${item === days ? 'true' : nothing} href="/console/reports?days=${item}">${period(item)}</a>`)} ${saveButton('CSV', 'availability.csv', () => csv(rows()))}</p></div>
    ${groups.length ? html`<p class="summary">${groupsPhrase(worst.length, groups.length)} had a write outage. ${groupsPhrase(groups.filter(group => group.targetMet).length, groups.length)} met the target of ${targetPercent} %.</p>` : nothing}
    ${sites.length > 1 ? availability('Sites', sites, name => name) : nothing}
    ${worst.length ? availability('Groups, worst first', worst.slice(0, MAX_ROWS), groupLink) : nothing}${omittedRows(worst.length, 'see the CSV')}
    ${outages.length ? html`<h2>Write outages</h2>${table('Outages', ['Start (UTC)', 'Group', ...OUTAGE_HEADERS, 'Switch', 'Actor', '~Reason'], outages.slice(0, MAX_ROWS).map(entry => [
      timestamp(entry.outage.startedAtMillis, 'day'), entry.group, ...outageCells(entry), html`${entry.epoch ? html`<a href=${groupPath(entry.group, 'switches', entry.epoch)}>${transition(entry)}</a>` : 'none'}${entry.ended ? '' : ', ongoing'}`, entry.actor, entry.cause]), true)}` : nothing}
    ${omittedRows(outages.length, 'hactl report')}
    ${capacity.length ? capacityTable(capacity) : nothing}
    ${phases.length ? html`<h2>Switch duration by phase</h2>${table('Phases', ['Phase', '#Switches', '#Median', '#Longest'],
      phases.toSorted((a, b) => ORDER.indexOf(a.name) - ORDER.indexOf(b.name)).map(phase => [PHASES[phase.name] ?? phase.name.replaceAll('_', ' '), phase.count, duration(phase.medianMillis), duration(phase.maxMillis)]))}` : nothing}`;
}

/** Each group's last successful switch. */
export function drills() {
  const status = fleetStatus().data;
  if (!status) return placeholder(fleetStatus(), 'the drills');
  const all = status.groups.filter(group => group.epoch).sort((a, b) => (a.lastSuccessfulSwitch?.timestampMillis ?? 0) - (b.lastSuccessfulSwitch?.timestampMillis ?? 0));
  if (!all.length) return html`<h1>No group is adopted yet</h1><p>A drill verifies that a group can switch.</p>`;
  const never = all.filter(group => !group.lastSuccessfulSwitch).length;
  const found = all.filter(group => group.name.toLowerCase().includes(queryParam('find').toLowerCase()));
  const row = ({name, epoch, lastSuccessfulSwitch: lastSwitch, policy: {drills: allowed}}) => [groupLink(name), lastSwitch ? ago(lastSwitch.timestampMillis, status.timestampMillis) : html`<span class="state degraded">▲ never</span>`,
    ...outageCells(lastSwitch ?? {}), lastSwitch ? html`<a href=${groupPath(name, 'switches', lastSwitch.epoch)}>${transition(lastSwitch)}</a>` : '–',
    !lastSwitch ? '–' : lastSwitch.drill ? 'drill' : lastSwitch.kind, allowed,
    html`${allowed === 'none' ? nothing : button('drill', {group: name})}${allowed === 'kill' ? button('drill-kill', {group: name, epoch}) : nothing}`];
  return html`<h1>${never && never < all.length ? `${groupsPhrase(never, all.length)} ${never === 1 ? 'has not' : 'have not'}` : `${never ? 'No' : 'Every'} group has`} switched within a year</h1>
    <p class="summary">A recent switch shows that another member can take over. The oldest is listed first.</p>
    ${filter('Filter by name', found.length, all.length)}
    ${table('Last successful switches', ['Group', 'Last switch', ...OUTAGE_HEADERS, 'Switch', 'Type', 'Drills allowed', 'Actions'], found.slice(0, MAX_ROWS).map(row))}${omittedRows(found.length, 'use the filter')}`;
}
