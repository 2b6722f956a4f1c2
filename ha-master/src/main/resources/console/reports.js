// @ts-check
import {html, nothing} from './lit-html.js';
import {button} from './act.js';
import {answer, picture} from './answers.js';
import {filter} from './app.js';
import {csv, saveButton} from './share.js';
import {MOST_ROWS, OUTAGE_HEADS, PHASES, ago, bounded, count, course, given, groupLink, groupPath, leftOut, moment, outageCells, span, table, waiting} from './words.js';

const DAY_MILLIS = 86_400_000;
const DAYS = [1, 7, 30, 90, 365];
const ORDER = Object.keys(PHASES);
/** The report's start time is rounded to this step, so that the request URL stays stable. */
const STEP_MILLIS = 600_000;

/** @param {number} days */
const period = days => days === 1 ? 'a day' : `${days} days`;

/** @param {number} part */
const nines = part => part >= 1 ? 'all' : (Math.floor(-Math.log10(1 - part) * 10) / 10).toFixed(1);

/** Formats a number of groups as the subject of a sentence. @param {number} some @param {number} all */
const share = (some, all) => !some ? 'No group' : some === all ? 'Every group' : `${some} of ${all} groups`;

/** @param {string} title @param {any[]} lines @param {(name: string) => any} show */
const availability = (title, lines, show) => html`<h2>${title}</h2>${table(title, ['Name', '#Without writes', '#Availability', '#Nines', '#Failures', '#Switchovers', '#Longest'],
  lines.map(line => [show(line.name), bounded(line.downMillis, line.lowerBound), `${(Math.floor(line.availability * 1e7) / 1e5).toFixed(5)} %`, nines(line.availability), line.failures, line.switchovers, span(line.maxMillis)]))}`;

/** The availability report. */
export function reports() {
  const days = DAYS.find(each => String(each) === given('days')) ?? 30;
  const status = picture().data;
  if (!status) return waiting(picture(), 'the report');
  const asked = answer(`/v1/report?since=${Math.floor(status.timestampMillis / STEP_MILLIS) * STEP_MILLIS - days * DAY_MILLIS}`, 60_000);
  if (!asked.data) return waiting(asked, 'the report');
  const {groups, sites, outages, phases, fromMillis} = asked.data;
  const worst = groups.filter(group => group.downMillis).sort((a, b) => a.availability - b.availability);
  const failures = groups.reduce((sum, line) => sum + line.failures, 0);
  const rows = () => [['kind', 'name', 'availability', 'observed_ms', 'down_ms', 'failures', 'planned', 'longest_ms'], ...Object.entries({site: sites, group: groups})
    .flatMap(([kind, lines]) => lines.map(line => [kind, line.name, line.availability, line.observedMillis, line.downMillis, line.failures, line.switchovers, line.maxMillis]))];
  return html`<div class="title"><h1>${failures ? count(failures, 'failure') : 'No failure'} in ${period(days)} ${fromMillis && groups.length ? html`<small>measured since ${moment(fromMillis, 'day')} UTC</small>` : nothing}</h1>
      <p class="acts">${DAYS.map(each => html`<a class="choice" aria-current=${each === days ? 'true' : nothing} href="/console/reports?days=${each}">${period(each)}</a>`)} ${saveButton('CSV', 'availability.csv', () => csv(rows()))}</p></div>
    ${groups.length ? html`<p class="summary">${share(groups.length - worst.length, groups.length)} had no write outage.</p>` : nothing}
    ${sites.length > 1 ? availability('Sites', sites, name => name) : nothing}
    ${worst.length ? availability('Groups, worst first', worst.slice(0, MOST_ROWS), groupLink) : nothing}${leftOut(worst.length, 'see the CSV')}
    ${outages.length ? html`<h2>Write outages</h2>${table('Outages', ['Start (UTC)', 'Group', ...OUTAGE_HEADS, 'Switch', 'Actor', '~Reason'], outages.slice(0, MOST_ROWS).map(one => [
      moment(one.outage.startedAtMillis, 'day'), one.group, ...outageCells(one), html`<a href=${groupPath(one.group, 'switches', one.epoch)}>${course(one)}</a>${one.ended ? '' : ', ongoing'}`, one.actor, one.cause]), true)}` : nothing}
    ${leftOut(outages.length, 'hactl report')}
    ${phases.length ? html`<h2>Switch duration by phase</h2>${table('Phases', ['Phase', '#Switches', '#Median', '#Longest'],
      phases.toSorted((a, b) => ORDER.indexOf(a.name) - ORDER.indexOf(b.name)).map(phase => [PHASES[phase.name] ?? phase.name.replaceAll('_', ' '), phase.count, span(phase.medianMillis), span(phase.maxMillis)]))}` : nothing}`;
}

/** Each group's last successful switch. */
export function drills() {
  const status = picture().data;
  if (!status) return waiting(picture(), 'the drills');
  const all = status.groups.filter(group => group.epoch).sort((a, b) => (a.lastSuccessfulSwitch?.timestampMillis ?? 0) - (b.lastSuccessfulSwitch?.timestampMillis ?? 0));
  if (!all.length) return html`<h1>No group is adopted yet</h1><p>A drill verifies that a group can switch.</p>`;
  const never = all.filter(group => !group.lastSuccessfulSwitch).length;
  const found = all.filter(group => group.name.toLowerCase().includes(given('find').toLowerCase()));
  const row = ({name, epoch, lastSuccessfulSwitch: proved, policy: {drills: allowed}}) => [groupLink(name), proved ? ago(proved.timestampMillis, status.timestampMillis) : html`<span class="state degraded">▲ never</span>`,
    ...outageCells(proved ?? {}), proved ? html`<a href=${groupPath(name, 'switches', proved.epoch)}>${course(proved)}</a>` : '–',
    !proved ? '–' : proved.drill ? 'a drill' : proved.kind === 'switchover' ? 'a switchover' : proved.kind === 'manual' ? 'a manual switch' : 'a failover', allowed,
    html`${allowed === 'none' ? nothing : button('drill', {group: name})}${allowed === 'kill' ? button('drill-kill', {group: name, epoch}) : nothing}`];
  return html`<h1>${never && never < all.length ? `${share(never, all.length)} ${never === 1 ? "hasn't" : "haven't"}` : `${never ? 'No' : 'Every'} group has`} switched within a year</h1>
    <p class="summary">A recent switch shows that another member can take over. The oldest is listed first.</p>
    ${filter('Filter by name', found.length, all.length)}
    ${table('Last successful switches', ['Group', 'Last switch', ...OUTAGE_HEADS, 'Switch', 'Type', 'Drills allowed', 'Actions'], found.slice(0, MOST_ROWS).map(row))}${leftOut(found.length, 'use the filter')}`;
}
