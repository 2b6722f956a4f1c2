// @ts-check
import {html, nothing, render} from './lit-html.js';
import {askAgain, drawn, me, outdated, picture, request, stale, whenChanged} from './answers.js';
import {count, given, groupPath, masterMark, moment, span} from './words.js';
import {acting, close, dialog} from './act.js';
import {address, closeCopy, copyButton, copyByHand, pageText} from './share.js';
import {fleet} from './fleet.js';
import {site, sites} from './sites.js';

const OLD_MILLIS = 3_000;
const HIDDEN_OLD_MILLIS = 90_000;
const NEW_LEADER_MILLIS = 60_000;
/** Delay before the other views are loaded, so that the fleet page renders first. */
const LOAD_MILLIS = 400;
/** The lazily loaded views, by function name. @type {Record<string, (...names: string[]) => unknown>} */
let later = {};
let loading = false;
let unloaded = '';

/** Loads all lazy views at once, so that they remain available if the masters become unreachable. */
function loadViews() {
  if (loading) return;
  loading = true;
  Promise.all(['group', 'switch', 'switches', 'names', 'endpoints', 'masters', 'reports'].map(file => import(`./${file}.js`)))
    .then(files => { later = Object.assign({}, ...files); }, error => { unloaded = error.message; }).then(() => draw());
}

/** @param {string} name */
const lazy = name => (...names) => {
  loadViews();
  return later[name]?.(...names) ?? (unloaded ? html`<p class="band" role="alert">This view couldn't be loaded: ${unloaded}. <button @click=${() => location.reload()}>Reload</button></p>` : nothing);
};

/** The views by URL path, each with its keyboard shortcut (pressed after g). */
const PAGES = {
  '': {name: 'Fleet', key: 'f', show: fleet},
  switches: {name: 'Switches', key: 's', show: lazy('switches')},
  sites: {name: 'Sites', key: 'i', show: sites},
  dns: {name: 'DNS', key: 'd', show: lazy('names')},
  endpoints: {name: 'Endpoints', key: 'e', show: lazy('endpoints')},
  masters: {name: 'Masters', key: 'm', show: lazy('masters')},
  drills: {name: 'Drills', key: 'p', show: lazy('drills')},
  reports: {name: 'Reports', key: 'r', show: lazy('reports')},
};
/** The URL path segments below /console/. */
const place = () => location.pathname.replace(/^\/console\/?/, '').split('/').filter(Boolean).map(decodeURIComponent);

/** When the page's visibility last changed. A hidden page polls rarely, and needs time to refresh when shown again. */
let seen = 0;

/** Whether the fleet status is stale. */
export const old = () => picture().at > 0 && Date.now() - Math.max(picture().at, seen) >= (document.hidden ? HIDDEN_OLD_MILLIS : OLD_MILLIS);

/** Prefixes a stale page's heading with the time of its data. */
export const dated = () => old() ? html`At ${moment(picture().data.timestampMillis)}: ` : nothing;

/** Whether commands must be disabled, because the data is stale or there is no leader. */
export const unreliable = () => old() || !picture().data?.leader;

/** The last observed leader, and when it changed; 0 if it has not changed since the page was opened. */
const lead = {leader: /** @type {string | null} */ (null), sinceMillis: 0};

/** Whether the console was opened at the start page and has not shown any data yet. */
let arriving = !place().length && !location.search && performance.getEntriesByType('navigation')[0]?.type === 'navigate';

function view() {
  const [page = '', name, part, epoch] = place();
  if (page === 'groups' && name) return part === 'switches' && epoch ? lazy('oneSwitch')(name, epoch) : lazy('group')(name);
  if (page === 'sites' && name) return site(name);
  return Object.hasOwn(PAGES, page) ? PAGES[page].show() : html`<h1>Page '${page}' not found</h1>`;
}

/** @param {any} status */
function noAnswer(status) {
  const others = status.masters.filter(master => master.admin && master.admin !== location.host);
  const down = status.groups.filter(one => one.state === 'down').length;
  return html`<p class="band" role="alert">${location.host} hasn't answered for ${Math.round((Date.now() - picture().at) / 1_000)} s. The data shown is from ${moment(status.timestampMillis)} UTC.
    ${down ? `${count(down, 'group')} had no writable primary at that time. Other databases` : 'Databases'} remain writable without masters while their agents renew the lease.
    ${others.length ? 'Try another master: ' : nothing}${others.map(master => html`<a href="${location.protocol}//${master.admin}${location.pathname}${location.search}">${master.name}</a> `)}</p>`;
}

/** @param {any} status */
function noLeader(status) {
  const lost = status.masters.filter(master => master.state === 'unreachable').map(master => master.name);
  return html`<p class="band" role="alert">No leader${lead.sinceMillis ? ` for ${span(status.timestampMillis - lead.sinceMillis)}` : ''}, so failover and switchover are unavailable.
    ${2 * lost.length < status.masters.length ? 'An election is in progress.' : `There is no quorum: bring back ${lost.join(' or ')}. Each primary remains writable until its lease expires, or longer while its replicas' agents renew it.`}
    This is the local state of ${status.respondingMaster}.</p>`;
}

/** The status banner at the top of the page. @param {any} status */
function band(status) {
  if (!status) return nothing;
  // A follower reports a dead leader until its election timeout. A response from a follower shows that the leader is unreachable.
  if (status.respondingMaster !== status.leader) status.leader = '';
  if (lead.leader !== status.leader) Object.assign(lead, {sinceMillis: lead.leader === null ? 0 : status.timestampMillis, leader: status.leader});
  if (old()) return noAnswer(status);
  if (!status.leader) return noLeader(status);
  return html`${status.timestampMillis - lead.sinceMillis < NEW_LEADER_MILLIS ? html`<p class="band news" role="status">${status.leader} leads since ${moment(lead.sinceMillis)} UTC.</p>` : nothing}
    ${outdated() ? html`<p class="band news" role="status">This master serves a different version of the console. <button @click=${() => location.reload()}>Reload</button></p>` : nothing}`;
}

let refused = '';

/** @param {string} token empty to log out */
async function session(token) {
  try {
    const response = await request('/v1/session', {token});
    refused = response.ok ? '' : (await response.json()).message;
  } catch {
    refused = 'No master is reachable.';
  }
  askAgain();
  draw();
}

/** @param {SubmitEvent} event */
function logIn(event) {
  event.preventDefault();
  const form = /** @type {HTMLFormElement} */ (event.target);
  session(form.token.value.trim());
  form.reset();
}

const login = () => html`<form class="login" @submit=${logIn}><h1>Log in</h1>
  <p>Paste your token. The browser presents an imported client certificate automatically.</p>
  <label>Token <input name="token" type="password" autocomplete="off" required></label> <button>Log in</button>
  <p role="alert">${refused || (picture().status === 403 ? picture().error : '')}</p></form>`;

function page() {
  const {data: status, status: code, at: answeredAt} = picture();
  if (arriving && status && me()) {
    arriving = false;
    if (status.groups.length === 1 && !me().clusters?.length && !place().length) history.replaceState(null, '', groupPath(status.groups[0].name));
  }
  const [at = ''] = place();
  const who = me();
  const notice = band(status);
  const shown = code === 401 || code === 403 ? login() : view();
  const behind = !unreliable() && stale();
  const down = old() ? 0 : status?.groups.filter(one => one.state === 'down').length;
  document.title = `${down ? `✕ ${down} · ` : ''}${place().slice(1).join(' ') || (Object.hasOwn(PAGES, at) ? PAGES[at].name : PAGES[''].name)} · HA Arbiter`;
  return html`
    <header ?inert=${acting()}>
      <div class="top">
        <a class="brand" href="/console/">HA Arbiter <b>${status?.cluster}</b></a>
        <nav aria-label="Views">${Object.entries(PAGES).map(([path, {name}]) => html`<a href="/console/${path}" aria-current=${path === at || (!path && at === 'groups') ? 'page' : nothing}>${name}</a>`)}</nav>
        <form role="search" @submit=${find}><input id="find" type="search" aria-label="Find a group" placeholder="Find a group  /" autocomplete="off"></form>
        <ul class="masters" aria-label="Masters">${status?.masters.map(master => html`<li class=${master.state} title="${master.state} ${master.detail}">${masterMark(master)}${master.name}</li>`)}</ul>
        <span class="age">${old() ? `${Math.round((Date.now() - answeredAt) / 1_000)} s old` : answeredAt ? 'live' : 'loading'}</span></div>
      ${notice}
      ${behind ? html`<p class="band" role="alert">Part of this page is ${span(Date.now() - behind.at)} old: ${behind.error}</p>` : nothing}
    </header>
    <main tabindex="-1" ?inert=${acting()} class=${old() ? 'old' : ''}>${shown}</main>
    ${status ? html`<footer ?inert=${acting()}>
      <p class="acts">${copyButton('Copy link', address)} ${copyButton('Copy as text', pageText)} <button @click=${() => print()}>Print</button>
        <span class="soft">${who?.name ? `${who.name}, ` : ''}${who?.role}</span> ${who?.session ? html`<button @click=${() => session('')}>Log out</button>` : nothing}</p>
      <p class="printed">Printed at ${moment(status.timestampMillis, 'day')} UTC from log index ${status.appliedIndex} of ${status.cluster}: ${address()}</p></footer>` : nothing}
    ${dialog()}${copyByHand()}${keys ? help() : nothing}`;
}

/** @param {SubmitEvent} event */
function find(event) {
  event.preventDefault();
  const box = /** @type {HTMLInputElement} */ (document.getElementById('find'));
  const wanted = box.value.trim().toLowerCase();
  if (!wanted) return;
  const hits = picture().data?.groups.filter(one => one.name.toLowerCase().includes(wanted)) ?? [];
  const hit = hits.length === 1 ? hits[0] : hits.find(one => one.name.toLowerCase() === wanted);
  go(hit ? groupPath(hit.name) : `/console/?find=${encodeURIComponent(wanted)}`);
  box.value = '';
  box.blur();
}

/** Sets a query parameter, which holds page state. @param {string} name @param {string} value */
export function give(name, value) {
  const query = new URLSearchParams(location.search);
  value ? query.set(name, value) : query.delete(name);
  history.replaceState(null, '', query.toString() ? `?${query}` : location.pathname);
  draw();
}

/** An input field that filters a list. @param {string} hint @param {number} found @param {number} all */
export const filter = (hint, found, all) => html`<p class="filter"><input type="search" aria-label="Filter" placeholder=${hint} .value=${given('find')}
  @input=${event => give('find', event.target.value)}> <span role="status">${found} of ${all}</span></p>`;

let keys = false;

const help = () => html`<aside class="keys" aria-label="Keyboard shortcuts"><h2>Keyboard shortcuts</h2><dl><dt>/</dt><dd>find a group</dd><dt>j k</dt><dd>next, previous in a list</dd><dt>Enter</dt><dd>open</dd>
  ${Object.values(PAGES).map(({name, key}) => html`<dt>g ${key}</dt><dd>${name}</dd>`)}<dt>Esc</dt><dd>close</dd></dl></aside>`;

let due = false;

/** @type {(() => void)[]} */
let after = [];

/** Schedules a render. Multiple calls are coalesced into one. @param {() => void} [then] */
export function draw(then) {
  if (then) after.push(then);
  if (due) return;
  due = true;
  const now = () => {
    due = false;
    let drawing;
    try {
      drawing = page();
    } catch (error) {
      reportError(error);
      drawing = html`<p class="band" role="alert">This page can't be shown: ${error.message}. <a href="/console/">Fleet</a></p>`;
    }
    render(drawing, document.body);
    drawn();
    const all = after;
    after = [];
    all.forEach(each => each());
  };
  // Animation frames do not fire in a hidden tab, but its title is still visible.
  document.hidden ? setTimeout(now) : requestAnimationFrame(now);
}

/** @param {string} path */
function go(path) {
  if (acting()) close();
  history.pushState(null, '', path);
  draw();
  scrollTo(0, 0);
}

/** Moves the focus to the first link of the next or previous row. @param {1 | -1} step */
function walk(step) {
  const links = [...document.querySelectorAll('main :is(.list > li, tr, .row)')].map(row => row.querySelector('a')).filter(link => link !== null);
  const at = links.findIndex(link => link === document.activeElement);
  links[at < 0 ? 0 : at + step]?.focus();
}

document.addEventListener('click', event => {
  const link = event.target instanceof Element ? event.target.closest('a[href^="/console/"]') : null;
  if (link && event.button === 0 && !(event.ctrlKey || event.metaKey || event.shiftKey || event.altKey)) {
    event.preventDefault();
    go(link.getAttribute('href') ?? '/console/');
  }
});
addEventListener('resize', () => draw());
addEventListener('popstate', () => acting() ? close() : draw());

let before = '';
addEventListener('keydown', event => {
  const typing = document.activeElement instanceof HTMLElement && /INPUT|TEXTAREA|SELECT/.test(document.activeElement.tagName);
  if (event.key === 'Escape') {
    keys = false;
    closeCopy();
    acting() ? close() : typing && document.activeElement.blur();
  }
  if (typing || acting() || event.ctrlKey || event.metaKey || event.altKey) return;
  if (before === 'g') {
    const path = Object.keys(PAGES).find(each => PAGES[each].key === event.key);
    if (path !== undefined) go(`/console/${path}`);
  } else if (event.key === '/') {
    event.preventDefault();
    document.getElementById('find')?.focus();
  } else if (event.key === '?') {
    keys = !keys;
    draw();
  } else if (event.key === 'j' || event.key === 'k') {
    walk(event.key === 'j' ? 1 : -1);
  }
  before = event.key;
});

document.addEventListener('visibilitychange', () => {
  seen = Date.now();
  due = false;
  draw();
});

document.body.textContent = '';
whenChanged(() => draw());
setInterval(() => draw(), 1_000);
setTimeout(loadViews, LOAD_MILLIS);
draw();
