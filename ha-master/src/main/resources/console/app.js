// @ts-check
import {html, nothing, render} from './lit-html.js';
import {caller, failingPoll, fleetStatus, isOutdated, onResponse, refreshAll, request, stopUnusedPolls} from './api.js';
import {count, duration, groupPath, masterSymbol, timestamp} from './format.js';
import {closeDialog, dialog, isDialogOpen} from './dialog.js';
import {closeCopy, copyButton, manualCopy, pageText, pageUrl} from './share.js';
import {commandsDisabled, isStale, onRedraw, redraw} from './page.js';
import {fleet} from './fleet.js';
import {site, sites} from './sites.js';

const NEW_LEADER_MILLIS = 60_000;
/** Delay before the other views are loaded, so that the fleet page renders first. */
const LAZY_LOAD_DELAY_MILLIS = 400;
/** The lazily loaded views, by function name. @type {Record<string, (...args: string[]) => unknown>} */
let lazyViews = {};
let loading = false;
let loadError = '';

/** Loads all lazy views at once, so that they remain available if the masters become unreachable. */
function loadViews() {
  if (loading) return;
  loading = true;
  Promise.all([import('./group.js'), import('./switch.js'), import('./switches.js'), import('./changes.js'), import('./dns.js'), import('./endpoints.js'), import('./masters.js'), import('./reports.js')])
    .then(files => { lazyViews = Object.assign({}, ...files); }, error => { loadError = error.message; }).then(() => redraw());
}

/** @param {string} name */
const lazy = name => (...args) => {
  loadViews();
  return lazyViews[name]?.(...args) ?? (loadError ? html`<p class="banner" role="alert">This view could not be loaded: ${loadError}. <button @click=${() => location.reload()}>Reload</button></p>` : nothing);
};

/** The views by URL path, each with its keyboard shortcut (pressed after g). */
const PAGES = {
  '': {name: 'Fleet', key: 'f', show: fleet},
  switches: {name: 'Switches', key: 's', show: lazy('switches')},
  changes: {name: 'Changes', key: 'c', show: lazy('changes')},
  sites: {name: 'Sites', key: 'i', show: sites},
  dns: {name: 'DNS', key: 'd', show: lazy('dns')},
  endpoints: {name: 'Endpoints', key: 'e', show: lazy('endpoints')},
  masters: {name: 'Masters', key: 'm', show: lazy('masters')},
  drills: {name: 'Drills', key: 'p', show: lazy('drills')},
  reports: {name: 'Reports', key: 'r', show: lazy('reports')},
};
/** The URL path segments below /console/. */
const pathSegments = () => location.pathname.replace(/^\/console\/?/, '').split('/').filter(Boolean).map(decodeURIComponent);

/** The last observed leader, and when it changed; 0 if it has not changed since the page was opened. */
const leadership = {leader: /** @type {string | null} */ (null), sinceMillis: 0};

/** Whether the console was opened at the start page and has not shown any data yet. */
let atStartPage = !pathSegments().length && !location.search && performance.getEntriesByType('navigation')[0]?.type === 'navigate';

function view() {
  const [page = '', name, part, epoch] = pathSegments();
  if (page === 'groups' && name) return part === 'switches' && epoch ? lazy('switchDetails')(name, epoch) : lazy('group')(name);
  if (page === 'sites' && name) return site(name);
  return Object.hasOwn(PAGES, page) ? PAGES[page].show() : html`<h1>Page '${page}' not found</h1>`;
}

/** @param {any} status */
function noResponse(status) {
  const others = status.masters.filter(master => master.admin && master.admin !== location.host);
  const down = status.groups.filter(group => group.state === 'down').length;
  return html`<p class="banner" role="alert">${location.host} has not responded for ${duration(Date.now() - fleetStatus().receivedAt)}. The data shown is from ${timestamp(status.timestampMillis)} UTC.
    ${down ? `${count(down, 'group')} had no writable primary at that time. Other databases` : 'Databases'} remain writable without masters while their agents renew the lease.
    ${others.length ? 'Try another master: ' : nothing}${others.map(master => html`<a href="${location.protocol}//${master.admin}${location.pathname}${location.search}">${master.name}</a> `)}</p>`;
}

/** @param {any} status */
function noLeader(status) {
  const unreachable = status.masters.filter(master => master.state === 'unreachable').map(master => master.name);
  return html`<p class="banner" role="alert">No leader${leadership.sinceMillis ? ` for ${duration(status.timestampMillis - leadership.sinceMillis)}` : ''}, so failover and switchover are unavailable.
    ${2 * unreachable.length < status.masters.length ? 'An election is in progress.' : `There is no quorum: restart ${unreachable.join(' or ')}. Each primary remains writable until its lease expires, or longer while its replicas' agents renew it.`}
    This is the local state of ${status.respondingMaster}.</p>`;
}

/** The status banner at the top of the page. @param {any} status */
function banner(status) {
  if (!status) return nothing;
  // A follower reports a dead leader until its election timeout. A response from a follower shows that the leader is
  // unreachable.
  if (status.respondingMaster !== status.leader) status.leader = '';
  if (leadership.leader !== status.leader) Object.assign(leadership, {sinceMillis: leadership.leader === null ? 0 : status.timestampMillis, leader: status.leader});
  if (isStale()) return noResponse(status);
  if (!status.leader) return noLeader(status);
  const freeze = status.problems.find(problem => problem.code === 'CHANGES_FROZEN');
  return html`${status.timestampMillis - leadership.sinceMillis < NEW_LEADER_MILLIS ? html`<p class="banner info" role="status">${status.leader} has been the leader since ${timestamp(leadership.sinceMillis)} UTC.</p>` : nothing}
    ${freeze ? html`<p class="banner info" role="status">${freeze.message} Failover is not affected. <a href="/console/changes">Changes</a></p>` : nothing}
    ${isOutdated() ? html`<p class="banner info" role="status">This master serves a different version of the console. <button @click=${() => location.reload()}>Reload</button></p>` : nothing}`;
}

let loginError = '';

/** @param {string} token empty to log out */
async function session(token) {
  try {
    const response = await request('/v1/session', {token});
    loginError = response.ok ? '' : (await response.json()).message;
  } catch {
    loginError = 'No master is reachable.';
  }
  refreshAll();
  redraw();
}

/** @param {SubmitEvent} event */
function logIn(event) {
  event.preventDefault();
  const form = /** @type {HTMLFormElement} */ (event.target);
  session(form.token.value.trim());
  form.reset();
}

const login = () => html`<form class="login" @submit=${logIn}><h1>Log in</h1>
  <p>Paste your token. An admin creates one with <code>hactl user add NAME --role ROLE</code>, and it works on every master.</p>
  <p>The browser presents an imported client certificate automatically.</p>
  <label>Token <input name="token" type="password" autocomplete="off" required></label> <button>Log in</button>
  <p role="alert">${loginError || (fleetStatus().status === 403 ? fleetStatus().error : '')}</p></form>`;

function page() {
  const {data: status, status: code, receivedAt} = fleetStatus();
  if (atStartPage && status && caller()) {
    atStartPage = false;
    if (status.groups.length === 1 && !caller().clusters?.length && !pathSegments().length) history.replaceState(null, '', groupPath(status.groups[0].name));
  }
  const [section = ''] = pathSegments();
  const user = caller();
  const statusBanner = banner(status);
  const content = code === 401 || code === 403 ? login() : view();
  const failing = !commandsDisabled() && failingPoll();
  const down = isStale() ? 0 : status?.groups.filter(group => group.state === 'down').length;
  document.title = `${down ? `✕ ${down} · ` : ''}${pathSegments().slice(1).join(' ') || (Object.hasOwn(PAGES, section) ? PAGES[section].name : PAGES[''].name)} · HA Arbiter`;
  return html`
    <header ?inert=${isDialogOpen()}>
      <div class="toolbar">
        <a class="brand" href="/console/">HA Arbiter <b>${status?.cluster}</b></a>
        <nav aria-label="Views">${Object.entries(PAGES).map(([path, {name}]) => html`<a href="/console/${path}" aria-current=${path === section || (!path && section === 'groups') ? 'page' : nothing}>${name}</a>`)}</nav>
        <form role="search" @submit=${find}><input id="find" type="search" aria-label="Find a group" placeholder="Find a group  /" autocomplete="off"></form>
        <ul class="masters" aria-label="Masters">${status?.masters.map(master => html`<li class=${master.state} title="${master.state} ${master.detail}">${masterSymbol(master)}${master.name}</li>`)}</ul>
        <span class="age">${isStale() ? `${duration(Date.now() - receivedAt)} old` : receivedAt ? 'live' : 'loading'}</span></div>
      ${statusBanner}
      ${failing ? html`<p class="banner" role="alert">Part of this page is ${duration(Date.now() - failing.receivedAt)} old: ${failing.error}</p>` : nothing}
    </header>
    <main tabindex="-1" ?inert=${isDialogOpen()} class=${isStale() ? 'stale' : ''}>${content}</main>
    ${status ? html`<footer ?inert=${isDialogOpen()}>
      <p class="actions">${copyButton('Copy link', pageUrl)} ${copyButton('Copy as text', pageText)} <button @click=${() => print()}>Print</button>
        <span class="muted">${user?.name ? `${user.name}, ` : ''}${user?.role}</span> ${user?.session ? html`<button @click=${() => session('')}>Log out</button>` : nothing}</p>
      <p class="print-only">Printed at ${timestamp(status.timestampMillis, 'day')} UTC from log index ${status.appliedIndex} of ${status.cluster}: ${pageUrl()}</p></footer>` : nothing}
    ${dialog()}${manualCopy()}${helpOpen ? help() : nothing}`;
}

/** @param {SubmitEvent} event */
function find(event) {
  event.preventDefault();
  const input = /** @type {HTMLInputElement} */ (document.getElementById('find'));
  const query = input.value.trim().toLowerCase();
  if (!query) return;
  const matches = fleetStatus().data?.groups.filter(group => group.name.toLowerCase().includes(query)) ?? [];
  const match = matches.length === 1 ? matches[0] : matches.find(group => group.name.toLowerCase() === query);
  navigate(match ? groupPath(match.name) : `/console/?find=${encodeURIComponent(query)}`);
  input.value = '';
  input.blur();
}

let helpOpen = false;

const help = () => html`<aside class="shortcuts" aria-label="Keyboard shortcuts"><h2>Keyboard shortcuts</h2><dl><dt>/</dt><dd>find a group</dd><dt>j k</dt><dd>next, previous in a list</dd><dt>Enter</dt><dd>open</dd>
  ${Object.values(PAGES).map(({name, key}) => html`<dt>g ${key}</dt><dd>${name}</dd>`)}<dt>Esc</dt><dd>close</dd></dl></aside>`;

function renderPage() {
  let content;
  try {
    content = page();
  } catch (error) {
    reportError(error);
    content = html`<p class="banner" role="alert">This page cannot be shown: ${error.message}. <a href="/console/">Fleet</a></p>`;
  }
  render(content, document.body);
  stopUnusedPolls();
}

/** @param {string} path */
function navigate(path) {
  if (isDialogOpen()) closeDialog();
  history.pushState(null, '', path);
  redraw();
  scrollTo(0, 0);
}

/** Moves the focus to the first link of the next or previous row. @param {1 | -1} step */
function moveFocus(step) {
  const links = [...document.querySelectorAll('main :is(.list > li, tr, .row)')].map(row => row.querySelector('a')).filter(link => link !== null);
  const index = links.findIndex(link => link === document.activeElement);
  links[index < 0 ? 0 : index + step]?.focus();
}

document.addEventListener('click', event => {
  const link = event.target instanceof Element ? event.target.closest('a[href^="/console/"]') : null;
  if (link && event.button === 0 && !(event.ctrlKey || event.metaKey || event.shiftKey || event.altKey)) {
    event.preventDefault();
    navigate(link.getAttribute('href') ?? '/console/');
  }
});
addEventListener('resize', () => redraw());
addEventListener('popstate', () => isDialogOpen() ? closeDialog() : redraw());

let previousKey = '';
addEventListener('keydown', event => {
  const typing = document.activeElement instanceof HTMLElement && /INPUT|TEXTAREA|SELECT/.test(document.activeElement.tagName);
  if (event.key === 'Escape') {
    helpOpen = false;
    closeCopy();
    isDialogOpen() ? closeDialog() : typing && document.activeElement.blur();
  }
  if (typing || isDialogOpen() || event.ctrlKey || event.metaKey || event.altKey) return;
  if (previousKey === 'g') {
    const path = Object.keys(PAGES).find(path => PAGES[path].key === event.key);
    if (path !== undefined) navigate(`/console/${path}`);
  } else if (event.key === '/') {
    event.preventDefault();
    document.getElementById('find')?.focus();
  } else if (event.key === '?') {
    helpOpen = !helpOpen;
    redraw();
  } else if (event.key === 'j' || event.key === 'k') {
    moveFocus(event.key === 'j' ? 1 : -1);
  }
  previousKey = event.key;
});

document.body.textContent = '';
onRedraw(renderPage);
onResponse(() => redraw());
setInterval(() => redraw(), 1_000);
setTimeout(loadViews, LAZY_LOAD_DELAY_MILLIS);
redraw();
