// @ts-check
// Views declare their data by calling answer() during rendering, which starts polling the master. Polling stops for data that the latest render
// did not request.

const LIMIT_MILLIS = 5_000;
const HIDDEN_MILLIS = 15_000;

/**
 * @typedef {object} Answer
 * @property {any} data the latest response body; null before the first
 * @property {number} at when it was received, by the browser's clock; 0 before the first
 * @property {string | null} error why the latest request failed
 * @property {number} failures the number of consecutive failures
 * @property {number} status the HTTP status of the latest response; 0 before the first
 * @property {ReturnType<typeof setTimeout>} [timer]
 * @property {() => void} [again]
 */

/** @type {Map<string, Answer>} */
const kept = new Map();
/** @type {Set<string>} */
let shown = new Set();
let changed = () => {};
/** The console version in the first and in the latest response. */
const versions = {first: '', newest: ''};

/** @param {() => void} draw is called after each response */
export function whenChanged(draw) {
  changed = draw;
}

/** Whether the master serves a different console version than the one loaded. */
export const outdated = () => versions.first !== versions.newest;

/** @param {string} path @param {object} [body] makes it a POST @param {number} [timeoutMillis] */
export async function request(path, body, timeoutMillis = LIMIT_MILLIS) {
  const response = await fetch(path, {
    method: body ? 'POST' : 'GET', headers: {'X-HA-Arbiter': '1', 'X-HA-Proxy': '1'}, body: body && JSON.stringify(body), signal: AbortSignal.timeout(timeoutMillis)});
  versions.newest = response.headers.get('X-HA-Console') ?? versions.newest;
  versions.first ||= versions.newest;
  return response;
}

/** @param {string} path @param {number} everyMillis @param {object} [body] @returns {Answer} */
export function answer(path, everyMillis, body) {
  const key = body ? path + JSON.stringify(body) : path;
  let one = kept.get(key);
  if (!one) {
    one = {data: null, at: 0, error: null, failures: 0, status: 0};
    kept.set(key, one);
    ask(key, path, body, one, everyMillis);
  }
  shown.add(key);
  return one;
}

/** The fleet status, which every page shows in its header. */
export const picture = () => answer('/v1/status', 1_000);

/** The caller's identity and the console settings; null before the first response. */
export const me = () => answer('/v1/me', 10_000).data;

/** Returns displayed data whose refresh keeps failing, or undefined. Call it after the view has requested its data. */
export const stale = () => [...shown].filter(key => !/^\/v1\/(plans|clusters)/.test(key)).map(key => kept.get(key)).find(one => one?.data && one.error && one.failures > 1);

/** Stops polling for data that is no longer displayed. Call it after each render. */
export function drawn() {
  for (const [key, one] of kept) {
    if (!shown.has(key)) {
      clearTimeout(one.timer);
      kept.delete(key);
    }
  }
  shown = new Set();
}

/** Refreshes all displayed data immediately. */
export function askAgain() {
  for (const one of kept.values()) {
    if (one.again) {
      clearTimeout(one.timer);
      one.again();
    }
  }
}

/** @param {string} key @param {string} path @param {object | undefined} body @param {Answer} one @param {number} everyMillis */
async function ask(key, path, body, one, everyMillis) {
  const began = performance.now();
  delete one.again;
  try {
    let response = await request(path, body);
    let data = await response.json();
    if (data.error === 'no-leader' && !body) {
      // Without a leader, each master can still return its local state.
      const own = await request(`${path}${path.includes('?') ? '&' : '?'}local=true`);
      if (own.ok) [response, data] = [own, await own.json()];
    }
    one.status = response.status;
    // Discard data that no longer exists or is no longer accessible.
    if ([401, 403, 404].includes(response.status)) Object.assign(one, {data: null, at: 0});
    if (!response.ok) throw new Error(data.message ?? `the master returned HTTP status ${response.status}`);
    Object.assign(one, {data, at: Date.now(), error: null, failures: 0});
  } catch (error) {
    one.failures++;
    one.error = error instanceof TypeError || error.name === 'TimeoutError' ? 'no master is reachable' : error.message;
  }
  if (kept.get(key) !== one) return;
  one.again = () => ask(key, path, body, one, everyMillis);
  const pause = document.hidden ? Math.max(HIDDEN_MILLIS, everyMillis) : Math.max(200, everyMillis - (performance.now() - began));
  one.timer = setTimeout(one.again, pause);
  changed();
}

// A hidden page polls rarely, so its data is stale when it becomes visible.
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) askAgain();
});

// Start polling immediately, while the browser is still loading the views.
picture();
me();
