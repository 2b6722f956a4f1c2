// @ts-check
import {html} from './lit-html.js';
import {button} from './dialog.js';
import {poll} from './api.js';
import {stalePrefix} from './page.js';
import {count, iso, masterSymbol, placeholder, problems, table, timestamp} from './format.js';

/** @param {any} master @param {any} view the responding master's view of the arbiter cluster */
function row(master, view) {
  const details = master.name === view.respondingMaster ? view : master.state === 'unreachable' || !master.admin ? null : poll(`/v1/masters/${encodeURIComponent(master.name)}`, 2_000).data;
  const subject = {name: master.name, values: {raft: master.raft}};
  return [master.name, html`<span class="state ${master.state === 'unreachable' ? 'down' : ''}">${masterSymbol(master)}${master.state}</span>`, details?.appliedIndex ?? '–',
    details?.timestamps.certificateExpiresAtMillis ? iso(details.timestamps.certificateExpiresAtMillis).slice(0, 10) : '–', master.raft, master.agents, master.admin,
    html`${master.state === 'follower' ? button('transfer-leader', subject) : ''}${button('remove-master', subject)}`];
}

/** The masters, as seen by the responding master. */
export function masters() {
  const resource = poll('/v1/masters', 1_000);
  const view = resource.data;
  if (!view) return placeholder(resource, 'the masters');
  const unreachable = view.masters.filter(master => master.state === 'unreachable').length;
  const spare = Math.floor((view.masters.length - 1) / 2) - unreachable;
  const hasLeader = view.leader === view.respondingMaster;
  return html`<div class="title"><h1 class=${hasLeader ? '' : 'down'}>${stalePrefix()}${hasLeader ? html`${view.leader} is the leader <small>${view.timestamps.leaderSinceMillis ? html`since ${timestamp(view.timestamps.leaderSinceMillis, 'day')} UTC, ` : ''}term ${view.term}</small>` : 'No leader, so failover and switchover are unavailable'}</h1>
      <p class="actions">${button('add-master', {})}</p></div>
    <p class="summary">${spare < 0 ? 'There is no quorum.' : spare ? `The quorum tolerates ${count(spare, 'more master failure')}.` : 'The quorum tolerates no further master failure.'}</p>
    ${problems(view.problems)}
    ${table('Masters', ['Master', 'State', '#Applied index', 'Certificate expires', 'Raft address', 'Agent address', 'Admin address', 'Actions'], view.masters.map(master => row(master, view)))}`;
}
