// @ts-check
// The DNS view: what each name resolves to, and whether every authoritative server serves it.
import {html, nothing} from './lit-html.js';
import {button} from './act.js';
import {answer, askAgain, picture, request} from './answers.js';
import {dated, draw, filter, unreliable} from './app.js';
import {MOST_ROWS, count, given, groupLink, leftOut, moment, table, waiting} from './words.js';

const READ_LIMIT_MILLIS = 15_000;
const STATES = {matches: ['', 'matches'], differs: ['degraded', '▲ differs'], unreachable: ['down', '✕ unreachable']};

/** @param {string} state */
const says = state => html`<span class="state ${STATES[state]?.[0]}">${STATES[state]?.[1] ?? state}</span>`;

/** @param {any} server */
const differences = server => server.differences.map(each => `${each.name}: desired ${each.desired}, served ${each.served}`).join('; ') || server.detail;

/** The DNS records of one group. @param {any} names */
export const groupNames = names => names.desired.length
  ? html`${table('Names', ['Name', '~Resolves to', '#TTL'], names.desired.map(name => [name.name, name.addresses.join(', ') || 'no address', `${name.ttlSeconds} s`]))}
    <ul class="plain">${names.servers.map(server => html`<li>${server.server} ${says(server.state)} ${differences(server)}</li>`)}</ul>`
  : html`<p class="soft">${names.state === 'none' ? 'The arbiter manages no DNS records for this group.' : 'The DNS state is available only from the leader.'}</p>`;

let reading = '';

async function readNow() {
  reading = 'Reading …';
  draw();
  try {
    const response = await request('/v1/dns?verify=true', undefined, READ_LIMIT_MILLIS);
    reading = response.ok ? '' : (await response.json()).message;
  } catch {
    reading = 'No master is reachable.';
  }
  askAgain();
}

/** One row per server, with its worst state. @param {any[]} groups */
function servers(groups) {
  const readings = Map.groupBy(groups.flatMap(group => group.dns.servers), server => server.server);
  return table('Authoritative servers', ['Server', 'State', '#Groups that differ', 'Oldest check (UTC)', '~Detail'], [...readings].map(([server, all]) => {
    const wrong = all.filter(each => each.state !== 'matches');
    const worst = wrong.find(each => each.state === 'unreachable') ?? wrong[0];
    return [server, says(worst?.state ?? 'matches'), wrong.length, moment(Math.min(...all.map(each => each.readAtMillis ?? 0))), worst ? differences(worst) : ''];
  }));
}

/** @param {any} set */
function byHand(set) {
  const about = {values: {name: set.name, type: set.type, region: set.region, ttl: String(set.ttlSeconds), lines: set.values.join('\n')}};
  return [set.name, set.type, set.region, set.values.join(', '), `${set.ttlSeconds} s`, html`${button('set-records', about, 'Change')}${button('remove-records', about, 'Remove')}`];
}

export function names() {
  const asked = answer('/v1/dns', 2_000);
  const view = asked.data;
  if (!view) return waiting(asked, 'the DNS records');
  if (!view.zone) return html`<h1>The arbiter manages no DNS zone</h1><p>Clients find the primary through the Sentinel port or a load balancer. To manage a zone, configure <code>dns:</code> in the masters' settings.</p>`;
  if (!picture().data?.leader) return html`<h1>The DNS state is unavailable without a leader</h1><p>The last published records remain in effect.</p>`;
  const pending = group => group.dns.state === 'pending';
  const behind = view.groups.filter(pending).length;
  const all = [...view.groups].sort((a, b) => Number(pending(b)) - Number(pending(a))).flatMap(group => group.dns.desired.map(name => ({group, name})));
  const found = all.filter(({group, name}) => `${group.group} ${name.name} ${name.addresses}`.toLowerCase().includes(given('find').toLowerCase()));
  return html`<h1 class=${behind ? 'degraded' : ''}>${dated()}${behind ? `The records of ${count(behind, 'group')} aren't served everywhere yet` : all.length || view.records.length ? 'All servers serve all records' : 'There are no records yet'} <small>${view.zone}, ${view.description}</small></h1>
    <p class="acts"><button ?disabled=${unreliable()} @click=${readNow}>Read now</button> ${button('repair-dns', {})}${button('set-records', {})} <span role="status">${reading}</span></p>
    ${all.length ? servers(view.groups) : nothing}
    ${view.records.length ? html`<h2>Static records</h2>${table('Static records', ['Name', 'Type', 'Region', '~Values', '#TTL', 'Actions'], view.records.map(byHand))}` : nothing}
    ${all.length ? html`${filter('Filter by group, name, address', found.length, all.length)}
      ${table('Names', ['Name', 'Group', '~Resolves to', '#TTL', '#Epoch', 'State'], found.slice(0, MOST_ROWS).map(({group, name}) => [name.name, groupLink(group.group), name.addresses.join(', ') || 'no address',
        `${name.ttlSeconds} s`, group.dns.epoch, pending(group) ? html`<span class="state degraded" title=${group.dns.detail}>▲ pending</span>` : group.dns.state]))}
      ${leftOut(found.length, 'use the filter')}` : nothing}`;
}
