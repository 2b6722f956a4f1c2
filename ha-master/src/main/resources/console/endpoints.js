// @ts-check
// Endpoint groups: health-checked addresses that are not databases.
import {html, nothing} from './lit-html.js';
import {button} from './dialog.js';
import {poll} from './api.js';
import {stalePrefix} from './page.js';
import {count, placeholder, problems, table, timestamp} from './format.js';

/** The initial settings of a new endpoint group. */
const SAMPLE = {ttlSeconds: 5, mode: 'all', minHealthy: 1,
  check: {kind: 'tcp', port: 80, path: '', host: '', expectedStatus: 0, expectedBody: '', service: '', tls: false, verifyCertificate: false, intervalMillis: 1_000, timeoutMillis: 500, rise: 2, fall: 2},
  loads: {}, endpoints: {'web-1': {address: '192.0.2.1', site: '', weight: 1, order: 0, capacity: 0}}};

/** @param {string} name @param {any} settings @param {string} title */
const editButton = (name, settings, title) => button('set-endpoints', {values: {name, json: JSON.stringify(settings, null, 2)}}, title);

/** @param {number} perMille */
const percent = perMille => `${(perMille / 10).toFixed(1)} %`;

/** @param {any} group */
function endpointGroup(group) {
  const regions = Object.keys(group.shares).filter(Boolean);
  const row = endpoint => {
    const subject = {group: group.name, member: endpoint.name};
    return [endpoint.name, endpoint.address, endpoint.site, html`<span class="state ${endpoint.health === 'unhealthy' ? 'down' : ''}">${endpoint.health === 'unhealthy' ? '✕ ' : ''}${endpoint.health}</span>`,
      endpoint.sinceMillis ? timestamp(endpoint.sinceMillis, 'day') : '–', percent(endpoint.sharePerMille), ...regions.map(region => percent(group.shares[region][endpoint.name] ?? 0)),
      html`${endpoint.override ? html`<b>${endpoint.override}</b> by ${endpoint.actor}: ${endpoint.reason}. ` : nothing}${endpoint.checkResults.map(check => `${check.master}: ${check.result}${check.detail ? `, ${check.detail}` : ''}`).join('; ') || endpoint.healthReason}`,
      endpoint.override ? button(endpoint.override === 'drained' ? 'undrain-endpoint' : 'clear-endpoint-override', subject) : html`${button('drain-endpoint', subject)}${button('override-endpoint', subject)}`];
  };
  return html`<div class="title"><h2>${group.name}</h2><p class="actions">${editButton(group.name, group.settings, 'Change')}${button('remove-endpoints', {group: group.name}, 'Remove')}</p></div>
    ${table(group.name, ['Endpoint', 'Address', 'Site', 'Health', 'Since (UTC)', '#Share', ...regions.map(region => `#Share in ${region}`), '~Health check results', 'Actions'], group.endpoints.map(row))}
    ${problems(group.problems)}`;
}

export function endpoints() {
  const resource = poll('/v1/endpoints', 1_000);
  if (!resource.data) return placeholder(resource, 'the endpoints');
  const {groups} = resource.data;
  const unserved = groups.flatMap(group => group.endpoints).filter(endpoint => !endpoint.served).length;
  return html`<div class="title"><h1>${stalePrefix()}${!groups.length ? 'There are no endpoint groups' : unserved ? `${count(unserved, 'endpoint is', 'endpoints are')} out of rotation` : 'All endpoints are in rotation'}</h1>
      <p class="actions">${editButton('', SAMPLE, 'New group')}</p></div>
    ${groups.length ? groups.map(endpointGroup) : html`<p>An endpoint group is a DNS name for addresses that are not databases. It resolves to those that pass the masters' health checks.</p>`}`;
}
