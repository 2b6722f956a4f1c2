// @ts-check
import {html, nothing} from './lit-html.js';
import {button, immediateButton, sitePlan} from './dialog.js';
import {fleetStatus, poll} from './api.js';
import {stalePrefix} from './page.js';
import {links} from './share.js';
import {MAX_ROWS, count, duration, groupLink, omittedRows, placeholder, problem, sitePath, table, timestamp, worstFirst} from './format.js';

const STAGES = {'': '', evacuating: 'Evacuating', stopped: 'Evacuation stopped', failing_back: 'Failing back', failback_stopped: 'Failback stopped'};

const OUTCOMES = {stops: 'Stops', unknown: 'Unknown', 'fails-over': 'Fails over', continues: 'Continues', unaffected: 'Unaffected'};

/** The number of groups with no reachable member in this site. @param {string} site */
const unreachableGroups = site => fleetStatus().data?.groups.filter(group => group.health.unreachableSites.includes(site)).length ?? 0;

/** The list of sites. */
export function sites() {
  const status = fleetStatus().data;
  if (!status) return placeholder(fleetStatus(), 'the sites');
  if (!status.sites.length) return html`<h1>No sites yet</h1><p>A site appears with the first adopted group that has a member there.</p>`;
  const primariesWithProblems = site => status.groups.filter(group => group.site === site && ['down', 'degraded'].includes(group.state)).length;
  const unhealthyMembers = site => status.groups.flatMap(group => group.health.unhealthySites).filter(name => name === site.name).length;
  const masterSites = [...new Set(status.masters.map(master => master.site))].filter(name => name && !status.sites.some(site => site.name === name));
  const unreachable = status.sites.filter(site => unreachableGroups(site.name)).map(site => site.name);
  return html`<h1 class=${unreachable.length ? 'degraded' : ''}>${stalePrefix()}${unreachable.length ? `Members in ${unreachable.join(' and ')} are unreachable` : `${status.sites.length === 1 ? 'The site is' : `All ${status.sites.length} sites are`} reachable`}</h1>
    ${table('Sites', ['Site', '#Primaries', '#Members', '#Unhealthy members', '#Primaries with problems', '#Unreachable groups', 'State', 'Actions'], status.sites.map(site => [
      html`<a href=${sitePath(site.name)}>${site.name}</a>`, site.primaries, site.members, unhealthyMembers(site), primariesWithProblems(site.name), unreachableGroups(site.name),
      [site.paused ? '‖ Paused' : '', STAGES[site.evacuation] ?? site.evacuation].filter(Boolean).join(', ') || '–',
      html`${button(site.paused ? 'resume' : 'pause', {site: site.name})}${button('evacuate', {site: site.name})}`]))}
    ${masterSites.length ? html`<p>Only masters are in ${masterSites.map((name, i) => html`${i ? ', ' : ''}<a href=${sitePath(name)}>${name}</a>`)}.</p>` : nothing}`;
}

/**
 * The problems of the site's members, and of the groups whose primary is in the site. Those with the same code share
 * one entry. @param {string} site
 */
function siteProblems(site) {
  const all = (fleetStatus().data?.groups ?? []).flatMap(group => group.problems
    .filter(({subject}) => (group.health.problemSites[subject] ?? group.site) === site).map(item => ({...item, group: group.name}))).sort(worstFirst);
  const causes = [...Map.groupBy(all, item => item.code).values()];
  return all.length ? html`<h2>Problems by cause</h2><ul class="list causes">${causes.map(related => html`<li>${related.length === 1
    ? html`${groupLink(related[0].group)} ${problem(related[0])}`
    : html`<details><summary>${problem({...related[0], subject: `${count(related.length, 'problem')} in ${count(new Set(related.map(item => item.group)).size, 'group')}, such as ${related[0].subject}`})}</summary>
      ${table(related[0].code, ['Group', 'Subject', '~Problem', '~Remedy'], related.slice(0, MAX_ROWS).map(item => [groupLink(item.group), item.subject, item.message, item.remedy]), true)}
      ${omittedRows(related.length, 'hactl status')}</details>`}</li>`)}</ul>` : nothing;
}

/** What the loss of the site would do. Groups that are unaffected are only counted. @param {string} site */
function siteLoss(site) {
  const resource = poll(`/v1/sites/${encodeURIComponent(site)}/loss`, 5_000);
  if (!resource.data) return html`<h2>If this site is lost</h2><p class="muted">${resource.error ?? 'Loading the forecast…'}</p>`;
  const {masters, groups} = resource.data;
  const affected = groups.filter(group => group.outcome !== 'unaffected');
  const totals = [...Map.groupBy(groups, group => group.outcome)].map(([outcome, all]) => `${OUTCOMES[outcome]}: ${count(all.length, 'group')}. `);
  return html`<h2>If this site is lost</h2>
    <p class="site-loss">${totals}${masters.left.length} of ${count(masters.voters, 'master')} left: ${masters.kept ? 'a quorum' : html`<b class="state down">✕ no quorum</b>`}.
      ${masters.withoutSite.length ? `Masters without a site are assumed to survive: ${masters.withoutSite.join(', ')}.` : nothing}</p>
    ${affected.length ? table('Forecast', ['Group', 'Outcome', 'Acks afterwards', '#Longest wait', '~Data loss', '~Reason'], affected.slice(0, MAX_ROWS).map(group => [
      groupLink(group.group), group.outcome === 'stops' ? html`<b class="state down">✕ ${OUTCOMES.stops}</b>` : OUTCOMES[group.outcome],
      group.acks || '–', duration(group.waitMillis), group.loss, `${group.reason} ${group.remedy}`])) : nothing}
    ${omittedRows(affected.length, `hactl plan --lose-site ${site}`)}`;
}

/** One site: its problems, which groups would move or have moved, and what its loss would do. @param {string} name */
export function site(name) {
  const resource = poll(`/v1/sites/${encodeURIComponent(name)}`, 1_000);
  if (!resource.data) return placeholder(resource, name);
  const {evacuation, pause, groups: moves} = resource.data;
  const subject = {site: name};
  const isBlocked = move => move.state !== 'moving' && move.problem;
  const sorted = [...moves].sort((a, b) => Number(!isBlocked(a)) - Number(!isBlocked(b)) || a.priority - b.priority);
  const inState = state => moves.filter(move => move.state === state).length;
  const left = inState('left');
  const failingBack = evacuation?.stage.startsWith('fail');
  const done = failingBack ? moves.length - left : left;
  const unreachable = unreachableGroups(name);
  return html`<p class="breadcrumbs"><a href="/console/sites">Sites</a> / ${name}</p>
    <h1 class=${unreachable ? 'degraded' : ''}>${stalePrefix()}${name} has ${count(moves.length - left, 'primary', 'primaries')} <small>${unreachable ? `▲ ${count(unreachable, 'group')} with no reachable member in this site` : ''}</small></h1>
    ${pause ? html`<p class="summary">‖ Paused by ${pause.actor} since ${timestamp(pause.timestampMillis, 'day')}: ${pause.reason}</p>` : nothing}
    ${siteProblems(name)}
    ${evacuation ? html`<p class="summary">${!failingBack && left === moves.length ? 'All groups have been evacuated' : STAGES[evacuation.stage] ?? evacuation.stage}, by ${evacuation.actor} since ${timestamp(evacuation.timestampMillis, 'day')}: ${evacuation.reason}</p>
      <p class="progress"><progress aria-label="Groups moved" max=${moves.length || 1} value=${done}></progress> ${done} of ${moves.length}, ${inState('moving')} in progress</p>
      <p class="muted">The operation continues if you leave this page.</p>` : html`<h2>Evacuation preview</h2>${sitePlan(resource.data, 'here')}`}
    <p class="actions">${['evacuating', 'failing_back'].includes(evacuation?.stage) ? immediateButton('stop-evacuation', subject, 'stopped in the console') : button('evacuate', subject)}
      ${evacuation ? html`${button('failback', subject)}${button('end-evacuation', subject)}` : nothing}${button(pause ? 'resume' : 'pause', subject)}${links(subject)}</p>
    ${moves.length ? table('Groups', ['Group', '#Priority', 'Primary', 'State', 'Target', '~Blocked by'],
      sorted.slice(0, MAX_ROWS).map(move => [groupLink(move.group), move.priority, move.primary, move.state, move.to ? `${move.to}, ${move.toSite}` : '–', move.problem])) : nothing}
    ${omittedRows(moves.length, 'filter the fleet by this site')}
    ${siteLoss(name)}`;
}
