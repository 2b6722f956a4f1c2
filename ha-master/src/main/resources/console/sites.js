// @ts-check
import {html, nothing} from './lit-html.js';
import {atOnce, button} from './act.js';
import {answer, picture} from './answers.js';
import {dated} from './app.js';
import {links} from './share.js';
import {MOST_ROWS, count, groupLink, leftOut, moment, sitePath, span, table, waiting} from './words.js';

const STAGES = {'': '', evacuating: 'Evacuating', stopped: 'Evacuation stopped', failing_back: 'Failing back', failback_stopped: 'Failback stopped'};
const MOST_NAMED = 3;

/** Previews moving the groups of a site. @param {any} site @param {string} state the state of the groups to move */
export function sitePlan(site, state) {
  const all = site.groups.filter(move => move.state === state);
  const [able, stay] = [all.filter(move => !move.problem), all.filter(move => move.problem)];
  if (!all.length) return html`<p class="summary">No groups to move.</p>`;
  const moved = new Set(able.map(move => move.group));
  const before = (picture().data?.groups ?? []).filter(group => moved.has(group.name) && group.lastSuccessfulSwitch?.kind === 'switchover').map(group => group.lastSuccessfulSwitch.outage.totalMillis);
  const first = able.filter(move => move.priority === able[0].priority);
  return html`<ul class="plain plan">
    <li><b>${count(able.length, 'group')} would move</b>${able.length ? ': ' : ''}${[...Map.groupBy(able, move => move.toSite)].map(([to, moves]) => `${moves.length} to ${to}`).join(', ')}</li>
    ${before.length ? html`<li>Their last switchovers paused writes for ${span(Math.min(...before))} to ${span(Math.max(...before))} each.</li>` : nothing}
    ${first.length < able.length ? html`<li>Priority ${first[0].priority} goes first: ${count(first.length, 'group')}.</li>` : nothing}
    <li>${stay.length ? html`<b class="state degraded">▲ ${stay.length} blocked</b>: ${stay.slice(0, MOST_NAMED).map(move => `${move.group} (${move.problem})`).join(', ')}${stay.length > MOST_NAMED ? ', …' : ''}` : 'No group is blocked.'}</li></ul>`;
}

/** The number of groups with no reachable member in this site. @param {string} site */
const silent = site => picture().data?.groups.filter(group => group.health.unreachableSites.includes(site)).length ?? 0;

/** The list of sites. */
export function sites() {
  const status = picture().data;
  if (!status) return waiting(picture(), 'the sites');
  if (!status.sites.length) return html`<h1>No site is known yet</h1><p>A site appears with the first adopted group that has a member there.</p>`;
  const unwell = site => status.groups.filter(group => group.site === site && ['down', 'degraded'].includes(group.state)).length;
  const ailing = site => status.groups.flatMap(group => group.health.unhealthySites).filter(name => name === site.name).length;
  const unheard = status.sites.filter(site => silent(site.name)).map(site => site.name);
  return html`<h1 class=${unheard.length ? 'degraded' : ''}>${dated()}${unheard.length ? `Members in ${unheard.join(' and ')} are unreachable` : `${status.sites.length === 1 ? 'The site is' : `All ${status.sites.length} sites are`} reachable`}</h1>
    ${table('Sites', ['Site', '#Primaries', '#Members', '#Members unwell', '#Primaries with problems', '#Groups unreachable', 'State', 'Actions'], status.sites.map(site => [
      html`<a href=${sitePath(site.name)}>${site.name}</a>`, site.primaries, site.members, ailing(site), unwell(site.name), silent(site.name),
      [site.paused ? '‖ Paused' : '', STAGES[site.evacuation] ?? site.evacuation].filter(Boolean).join(', ') || '–',
      html`${button(site.paused ? 'resume' : 'pause', {site: site.name})}${button('evacuate', {site: site.name})}`]))}`;
}

/** One site: which groups would move, and which have moved. @param {string} name */
export function site(name) {
  const asked = answer(`/v1/sites/${encodeURIComponent(name)}`, 1_000);
  if (!asked.data) return waiting(asked, name);
  const {evacuation, pause, groups: moves} = asked.data;
  const about = {site: name};
  const stays = move => move.state !== 'moving' && move.problem;
  const sorted = [...moves].sort((a, b) => Number(!stays(a)) - Number(!stays(b)) || a.priority - b.priority);
  const having = state => moves.filter(move => move.state === state).length;
  const left = having('left');
  const back = evacuation?.stage.startsWith('fail');
  const done = back ? moves.length - left : left;
  const unheard = silent(name);
  return html`<p class="crumbs"><a href="/console/sites">Sites</a> / ${name}</p>
    <h1 class=${unheard ? 'degraded' : ''}>${dated()}${name} has ${count(moves.length - left, 'primary', 'primaries')} <small>${unheard ? `▲ ${count(unheard, 'group')} with no reachable member in this site` : ''}</small></h1>
    ${pause ? html`<p class="summary">‖ Paused by ${pause.actor} since ${moment(pause.timestampMillis, 'day')}: ${pause.reason}</p>` : nothing}
    ${evacuation ? html`<p class="summary">${!back && left === moves.length ? 'All its groups have left' : STAGES[evacuation.stage] ?? evacuation.stage}, by ${evacuation.actor} since ${moment(evacuation.timestampMillis, 'day')}: ${evacuation.reason}</p>
      <p class="progress"><progress aria-label="Groups moved" max=${moves.length || 1} value=${done}></progress> ${done} of ${moves.length}, ${having('moving')} in progress</p>
      <p class="soft">The operation continues if you leave this page.</p>` : html`<h2>An evacuation, if started now</h2>${sitePlan(asked.data, 'here')}`}
    <p class="acts">${['evacuating', 'failing_back'].includes(evacuation?.stage) ? atOnce('stop-evacuation', about, 'stopped in the console') : button('evacuate', about)}
      ${evacuation ? html`${button('failback', about)}${button('end-evacuation', about)}` : nothing}${button(pause ? 'resume' : 'pause', about)}${links(about)}</p>
    ${moves.length ? table('Groups', ['Group', '#Priority', 'Primary', 'State', 'Target', '~Blocked by'],
      sorted.slice(0, MOST_ROWS).map(move => [groupLink(move.group), move.priority, move.primary, move.state, move.to ? `${move.to}, ${move.toSite}` : '–', move.problem])) : nothing}
    ${leftOut(moves.length, 'filter the fleet by this site')}`;
}
