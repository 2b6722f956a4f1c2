// @ts-check
// A page says what it shows by asking for it while it is drawn: answer() keeps asking the master for that. What the newest drawing didn't ask for
// is asked no more.

const LIMIT_MILLIS = 5_000;
const HIDDEN_MILLIS = 15_000;

/**
 * @typedef {object} Answer
 * @property {any} data the newest answer; null before the first
 * @property {number} at when it came, by this browser's clock; 0 before the first
 * @property {string | null} error why there is no newer one
 * @property {number} failures in a row
 * @property {number} status of the newest answer; 0 where none came
 * @property {ReturnType<typeof setTimeout>} [timer]
 * @property {() => void} [again]
 */

/** @type {Map<string, Answer>} */
const kept = new Map();
/** @type {Set<string>} */
let shown = new Set();
let changed = () => {};
/** The console's version in the first answer and in the newest. */
const versions = {first: '', newest: ''};

/** @param {() => void} draw is called after each answer */
export function whenChanged(draw) {
  changed = draw;
}

/** Whether the master serves another console than this page has. */
export const outdated = () => versions.first !== versions.newest;

/** @param {string} path @param {object} [body] makes it a POST @param {number} [timeoutMillis] */
export async function request(path, body, timeoutMillis = LIMIT_MILLIS) {
  const response = await fetch(path, {
    method: body ? 'POST' : 'GET', headers: {'X-HA-Arbiter': '1', 'X-HA-Relay': '1'}, body: body && JSON.stringify(body), signal: AbortSignal.timeout(timeoutMillis)});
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

/** The fleet, which every page shows in its header. */
export const picture = () => answer('/v1/status', 1_000);

/** Who looks, and the console's settings; null before the first answer. */
export const me = () => answer('/v1/me', 10_000).data;

/** An answer on this page that the master no longer renews; undefined if there is none. Call it after the page's own questions. */
export const stale = () => [...shown].filter(key => !/^\/v1\/(plans|clusters)/.test(key)).map(key => kept.get(key)).find(one => one?.data && one.error && one.failures > 1);

/** After each drawing. */
export function drawn() {
  for (const [key, one] of kept) {
    if (!shown.has(key)) {
      clearTimeout(one.timer);
      kept.delete(key);
    }
  }
  shown = new Set();
}

/** Asks for everything on the page now. */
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
      // Without a leader each master still tells what it knows.
      const own = await request(`${path}${path.includes('?') ? '&' : '?'}local=true`);
      if (own.ok) [response, data] = [own, await own.json()];
    }
    one.status = response.status;
    // What isn't there any more, or may not be seen any more, isn't shown any more.
    if ([401, 403, 404].includes(response.status)) Object.assign(one, {data: null, at: 0});
    if (!response.ok) throw new Error(data.message ?? `the master answers with status ${response.status}`);
    Object.assign(one, {data, at: Date.now(), error: null, failures: 0});
  } catch (error) {
    one.failures++;
    one.error = error instanceof TypeError || error.name === 'TimeoutError' ? 'no master answers' : error.message;
  }
  if (kept.get(key) !== one) return;
  one.again = () => ask(key, path, body, one, everyMillis);
  const pause = document.hidden ? Math.max(HIDDEN_MILLIS, everyMillis) : Math.max(200, everyMillis - (performance.now() - began));
  one.timer = setTimeout(one.again, pause);
  changed();
}

// A hidden page asks seldom: what it shows when it is seen again is old.
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) askAgain();
});

// At once, so that the answers come while the browser still loads the views.
picture();
me();
