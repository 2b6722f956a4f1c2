// @ts-check
// Endpoint groups: health-checked addresses that are not databases.
import {html, nothing} from './lit-html.js';
import {button} from './act.js';
import {answer} from './answers.js';
import {dated} from './app.js';
import {count, moment, problems, table, waiting} from './words.js';

/** The initial settings of a new endpoint group. */
const SAMPLE = {ttlSeconds: 5, mode: 'all', minHealthy: 1,
  check: {kind: 'tcp', port: 80, path: '', host: '', expectedStatus: 0, expectedBody: '', verifyCertificate: false, intervalMillis: 1_000, timeoutMillis: 500, rise: 2, fall: 2},
  loads: {}, endpoints: {'web-1': {address: '192.0.2.1', site: '', weight: 1, order: 0, capacity: 0}}};

/** @param {string} name @param {any} settings @param {string} title */
const set = (name, settings, title) => button('set-endpoints', {values: {name, json: JSON.stringify(settings, null, 2)}}, title);

/** @param {number} perMille */
const percent = perMille => `${(perMille / 10).toFixed(1)} %`;

/** @param {any} group */
function one(group) {
  const regions = Object.keys(group.shares).filter(Boolean);
  const row = each => {
    const about = {group: group.name, member: each.name};
    return [each.name, each.address, each.site, html`<span class="state ${each.health === 'unhealthy' ? 'down' : ''}">${each.health === 'unhealthy' ? '✕ ' : ''}${each.health}</span>`,
      each.sinceMillis ? moment(each.sinceMillis, 'day') : '–', percent(each.sharePerMille), ...regions.map(region => percent(group.shares[region][each.name] ?? 0)),
      html`${each.override ? html`<b>${each.override}</b> by ${each.actor}: ${each.reason}. ` : nothing}${each.checkResults.map(found => `${found.master}: ${found.result}${found.detail ? `, ${found.detail}` : ''}`).join('; ') || each.healthReason}`,
      each.override ? button(each.override === 'drained' ? 'undrain-endpoint' : 'clear-endpoint-override', about) : html`${button('drain-endpoint', about)}${button('override-endpoint', about)}`];
  };
  return html`<div class="title"><h2>${group.name}</h2><p class="acts">${set(group.name, group.settings, 'Change')}${button('remove-endpoints', {group: group.name}, 'Remove')}</p></div>
    ${table(group.name, ['Endpoint', 'Address', 'Site', 'Health', 'Since (UTC)', '#Share', ...regions.map(region => `#Of ${region}`), '~Health check results', 'Actions'], group.endpoints.map(row))}
    ${problems(group.problems)}`;
}

export function endpoints() {
  const asked = answer('/v1/endpoints', 1_000);
  if (!asked.data) return waiting(asked, 'the endpoints');
  const {groups} = asked.data;
  const out = groups.flatMap(group => group.endpoints).filter(endpoint => !endpoint.served).length;
  return html`<div class="title"><h1>${dated()}${!groups.length ? 'There are no endpoint groups' : out ? `${count(out, 'endpoint gets', 'endpoints get')} no clients` : 'Every endpoint gets clients'}</h1>
      <p class="acts">${set('', SAMPLE, 'New group')}</p></div>
    ${groups.length ? groups.map(one) : html`<p>An endpoint group is a DNS name for addresses that are not databases. It resolves to those that pass the masters' health checks.</p>`}`;
}
