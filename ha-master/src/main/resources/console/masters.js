// @ts-check
import {html} from './lit-html.js';
import {button} from './act.js';
import {answer} from './answers.js';
import {dated} from './app.js';
import {iso, masterMark, moment, problems, table, waiting} from './words.js';

/** @param {any} master @param {any} view the responding master's view of the arbiter cluster */
function row(master, view) {
  const own = master.name === view.respondingMaster ? view : master.state === 'unreachable' || !master.admin ? null : answer(`/v1/masters/${encodeURIComponent(master.name)}`, 2_000).data;
  const about = {name: master.name, values: {raft: master.raft}};
  return [master.name, html`<span class="state ${master.state === 'unreachable' ? 'down' : ''}">${masterMark(master)}${master.state}</span>`, own?.appliedIndex ?? '–',
    own?.timestamps.certificateExpiresAtMillis ? iso(own.timestamps.certificateExpiresAtMillis).slice(0, 10) : '–', master.raft, master.agents, master.admin,
    html`${master.state === 'follower' ? button('transfer-leader', about) : ''}${button('remove-master', about)}`];
}

/** The masters, as seen by the responding master. */
export function masters() {
  const asked = answer('/v1/masters', 1_000);
  const view = asked.data;
  if (!view) return waiting(asked, 'the masters');
  const lost = view.masters.filter(master => master.state === 'unreachable').length;
  const spare = Math.floor((view.masters.length - 1) / 2) - lost;
  const leads = view.leader === view.respondingMaster;
  return html`<div class="title"><h1 class=${leads ? '' : 'down'}>${dated()}${leads ? html`${view.leader} leads <small>${view.timestamps.leaderSinceMillis ? html`since ${moment(view.timestamps.leaderSinceMillis, 'day')} UTC, ` : ''}term ${view.term}</small>` : 'No leader, so failover and switchover are unavailable'}</h1>
      <p class="acts">${button('add-master', {})}</p></div>
    <p class="summary">${spare < 0 ? 'There is no quorum.' : spare ? `${spare} more may be lost without losing quorum.` : 'Losing one more master would lose quorum.'}</p>
    ${problems(view.problems)}
    ${table('Masters', ['Master', 'State', '#Applied index', 'Certificate expires', 'Raft address', 'Agent address', 'Admin address', 'Actions'], view.masters.map(master => row(master, view)))}`;
}
