// @ts-check
// The DNS view: what each name resolves to, and whether every authoritative server serves it.
import {html, nothing} from './lit-html.js';
import {button} from './dialog.js';
import {fleetStatus, poll, refreshAll, request} from './api.js';
import {commandsDisabled, filter, redraw, stalePrefix} from './page.js';
import {MAX_ROWS, count, duration, groupLink, omittedRows, placeholder, queryParam, table, timestamp} from './format.js';

const VERIFY_TIMEOUT_MILLIS = 15_000;
const STATES = {matches: ['', 'matches'], differs: ['degraded', '▲ differs'], unreachable: ['down', '✕ unreachable']};

/** @param {string} state */
const stateLabel = state => html`<span class="state ${STATES[state]?.[0]}">${STATES[state]?.[1] ?? state}</span>`;

/** @param {any} server */
const differences = server => server.differences.map(item => `${item.name}: desired ${item.desired}, served ${item.served}`).join('; ') || server.detail;

/** The DNS records of one group. @param {any} records */
export const groupRecords = records => records.desired.length
  ? html`${table('Names', ['Name', '~Resolves to', '#TTL'], records.desired.map(name => [name.name, name.addresses.join(', ') || 'no address', duration(name.ttlSeconds * 1_000)]))}
    <ul class="plain">${records.servers.map(server => html`<li>${server.server} ${stateLabel(server.state)} ${differences(server)}</li>`)}</ul>`
  : html`<p class="muted">${records.state === 'none' ? 'The arbiter manages no DNS records for this group.' : 'The DNS state is available only from the leader.'}</p>`;

let verifyStatus = '';

async function verifyNow() {
  verifyStatus = 'Verifying …';
  redraw();
  try {
    const response = await request('/v1/dns?verify=true', undefined, VERIFY_TIMEOUT_MILLIS);
    verifyStatus = response.ok ? '' : (await response.json()).message;
  } catch {
    verifyStatus = 'No master is reachable.';
  }
  refreshAll();
}

/** One row per server, with its worst state. @param {any[]} groups */
function servers(groups) {
  const checks = Map.groupBy(groups.flatMap(group => group.dns.servers), server => server.server);
  return table('Authoritative servers', ['Server', 'State', '#Mismatched groups', 'Oldest check (UTC)', '~Detail'], [...checks].map(([server, all]) => {
    const mismatches = all.filter(item => item.state !== 'matches');
    const worst = mismatches.find(item => item.state === 'unreachable') ?? mismatches[0];
    return [server, stateLabel(worst?.state ?? 'matches'), mismatches.length, timestamp(Math.min(...all.map(item => item.readAtMillis ?? 0))), worst ? differences(worst) : ''];
  }));
}

/** @param {any} set */
function staticRecordRow(set) {
  const subject = {values: {name: set.name, type: set.type, region: set.region, ttl: String(set.ttlSeconds), lines: set.values.join('\n')}};
  return [set.name, set.type, set.region, set.values.join(', '), duration(set.ttlSeconds * 1_000), html`${button('set-records', subject, 'Change')}${button('remove-records', subject, 'Remove')}`];
}

export function dns() {
  const resource = poll('/v1/dns', 2_000);
  const view = resource.data;
  if (!view) return placeholder(resource, 'the DNS records');
  if (!view.zone) return html`<h1>The arbiter manages no DNS zone</h1><p>Clients find the primary through the Sentinel port or a load balancer. To manage a zone, run <code>hactl config set dns.zone=ZONE</code>.</p>`;
  if (!fleetStatus().data?.leader) return html`<h1>The DNS state is unavailable without a leader</h1><p>The last published records remain in effect.</p>`;
  const pending = group => group.dns.state === 'pending';
  const pendingGroups = view.groups.filter(pending).length;
  const all = [...view.groups].sort((a, b) => Number(pending(b)) - Number(pending(a))).flatMap(group => group.dns.desired.map(name => ({group, name})));
  const found = all.filter(({group, name}) => `${group.group} ${name.name} ${name.addresses}`.toLowerCase().includes(queryParam('find').toLowerCase()));
  return html`<h1 class=${pendingGroups ? 'degraded' : ''}>${stalePrefix()}${pendingGroups ? `The records of ${count(pendingGroups, 'group')} are not on all DNS servers yet` : all.length || view.records.length ? 'All DNS servers are up to date' : 'There are no records yet'} <small>${view.zone}, ${view.description}</small></h1>
    <p class="actions"><button ?disabled=${commandsDisabled()} @click=${verifyNow}>Verify now</button> ${button('repair-dns', {})}${button('set-records', {})} <span role="status">${verifyStatus}</span></p>
    ${all.length ? servers(view.groups) : nothing}
    ${view.records.length ? html`<h2>Static records</h2>${table('Static records', ['Name', 'Type', 'Region', '~Values', '#TTL', 'Actions'], view.records.map(staticRecordRow))}` : nothing}
    ${all.length ? html`${filter('Filter by group, name, address', found.length, all.length)}
      ${table('Names', ['Name', 'Group', '~Resolves to', '#TTL', '#Epoch', 'State'], found.slice(0, MAX_ROWS).map(({group, name}) => [name.name, groupLink(group.group), name.addresses.join(', ') || 'no address',
        duration(name.ttlSeconds * 1_000), group.dns.epoch, pending(group) ? html`<span class="state degraded" title=${group.dns.detail}>▲ pending</span>` : group.dns.state]))}
      ${omittedRows(found.length, 'use the filter')}` : nothing}`;
}
