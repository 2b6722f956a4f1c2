// @ts-check
// What all views share: render scheduling, the staleness of the data, and page state in the URL.
import {html, nothing} from './lit-html.js';
import {fleetStatus} from './api.js';
import {queryParam, timestamp} from './format.js';

const STALE_MILLIS = 3_000;
const HIDDEN_STALE_MILLIS = 90_000;

let renderPage = () => {};
let scheduled = false;
/** @type {(() => void)[]} */
const callbacks = [];

/** @param {() => void} callback renders the whole page */
export function onRedraw(callback) {
  renderPage = callback;
}

/** Schedules a render. Multiple calls are coalesced into one. @param {() => void} [afterwards] */
export function redraw(afterwards) {
  if (afterwards) callbacks.push(afterwards);
  if (scheduled) return;
  scheduled = true;
  const run = () => {
    scheduled = false;
    renderPage();
    callbacks.splice(0).forEach(callback => callback());
  };
  // Animation frames do not fire in a hidden tab, but its title is still visible.
  document.hidden ? setTimeout(run) : requestAnimationFrame(run);
}

/** When the page's visibility last changed. A hidden page polls rarely, and needs time to refresh when shown again. */
let visibilityChangedAt = 0;

/** Whether the fleet status is stale. */
export const isStale = () => fleetStatus().receivedAt > 0 && Date.now() - Math.max(fleetStatus().receivedAt, visibilityChangedAt) >= (document.hidden ? HIDDEN_STALE_MILLIS : STALE_MILLIS);

/** Prefixes a stale page's heading with the time of its data. */
export const stalePrefix = () => isStale() ? html`At ${timestamp(fleetStatus().data.timestampMillis)}: ` : nothing;

/** Whether commands must be disabled, because the data is stale or there is no leader. */
export const commandsDisabled = () => isStale() || !fleetStatus().data?.leader;

/** Sets a query parameter, which holds page state. @param {string} name @param {string} value */
export function setQueryParam(name, value) {
  const params = new URLSearchParams(location.search);
  value ? params.set(name, value) : params.delete(name);
  history.replaceState(null, '', params.toString() ? `?${params}` : location.pathname);
  redraw();
}

/** An input field that filters a list. @param {string} hint @param {number} found @param {number} total */
export const filter = (hint, found, total) => html`<p class="filter"><input type="search" aria-label="Filter" placeholder=${hint} .value=${queryParam('find')}
  @input=${event => setQueryParam('find', event.target.value)}> <span role="status">${found} of ${total}</span></p>`;

document.addEventListener('visibilitychange', () => {
  visibilityChangedAt = Date.now();
  scheduled = false;
  redraw();
});
