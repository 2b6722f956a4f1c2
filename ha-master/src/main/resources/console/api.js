// @ts-check Views declare their data by calling poll() during rendering, which starts polling the master. Polling stops
//     for data that the latest render did not request.

const TIMEOUT_MILLIS = 5_000;
const HIDDEN_INTERVAL_MILLIS = 15_000;

/**
 * @typedef {object} Resource
 * @property {any} data the latest response body; null before the first
 * @property {number} receivedAt when it was received, by the browser's clock; 0 before the first
 * @property {string | null} error why the latest request failed
 * @property {number} failures the number of consecutive failures
 * @property {number} status the HTTP status of the latest response; 0 before the first
 * @property {ReturnType<typeof setTimeout>} [timer]
 * @property {() => void} [refresh]
 */

/** @type {Map<string, Resource>} */
const resources = new Map();
/** @type {Set<string>} */
let inUse = new Set();
let listener = () => {};
/** The console version in the first and in the latest response. */
const versions = {first: '', latest: ''};

/** @param {() => void} callback is called after each response */
export function onResponse(callback) {
  listener = callback;
}

/** Whether the master serves a different console version than the one loaded. */
export const isOutdated = () => versions.first !== versions.latest;

/** @param {string} path @param {object} [body] makes it a POST @param {number} [timeoutMillis] */
export async function request(path, body, timeoutMillis = TIMEOUT_MILLIS) {
  const response = await fetch(path, {
    method: body ? 'POST' : 'GET', headers: {'X-HA-Arbiter': '1', 'X-HA-Proxy': '1'}, body: body && JSON.stringify(body), signal: AbortSignal.timeout(timeoutMillis)});
  versions.latest = response.headers.get('X-HA-Console') ?? versions.latest;
  versions.first ||= versions.latest;
  return response;
}

/** @param {string} path @param {number} intervalMillis @param {object} [body] @returns {Resource} */
export function poll(path, intervalMillis, body) {
  const key = body ? path + JSON.stringify(body) : path;
  let resource = resources.get(key);
  if (!resource) {
    resource = {data: null, receivedAt: 0, error: null, failures: 0, status: 0};
    resources.set(key, resource);
    load(key, path, body, resource, intervalMillis);
  }
  inUse.add(key);
  return resource;
}

/** The fleet status, which every page shows in its header. */
export const fleetStatus = () => poll('/v1/status', 1_000);

/** The caller's identity and the console settings; null before the first response. */
export const caller = () => poll('/v1/me', 10_000).data;

/** Returns displayed data whose refresh keeps failing, or undefined. Call it after the view has requested its data. */
export const failingPoll = () => [...inUse].filter(key => !/^\/v1\/(plans|clusters)/.test(key)).map(key => resources.get(key)).find(resource => resource?.data && resource.error && resource.failures > 1);

/** Stops polling for data that is no longer displayed. Call it after each render. */
export function stopUnusedPolls() {
  for (const [key, resource] of resources) {
    if (!inUse.has(key)) {
      clearTimeout(resource.timer);
      resources.delete(key);
    }
  }
  inUse = new Set();
}

/** Refreshes all displayed data immediately. */
export function refreshAll() {
  for (const resource of resources.values()) {
    if (resource.refresh) {
      clearTimeout(resource.timer);
      resource.refresh();
    }
  }
}

/**
 * @param {string} key @param {string} path @param {object | undefined} body @param {Resource} resource @param {number}
 *     intervalMillis
 */
async function load(key, path, body, resource, intervalMillis) {
  const start = performance.now();
  delete resource.refresh;
  try {
    let response = await request(path, body);
    let data = await response.json();
    if (data.error === 'no-leader' && !body) {
      // Without a leader, each master can still return its local state.
      const local = await request(`${path}${path.includes('?') ? '&' : '?'}local=true`);
      if (local.ok) [response, data] = [local, await local.json()];
    }
    resource.status = response.status;
    // Discard data that no longer exists or is no longer accessible.
    if ([401, 403, 404].includes(response.status)) Object.assign(resource, {data: null, receivedAt: 0});
    if (!response.ok) throw new Error(data.message ?? `the master returned HTTP status ${response.status}`);
    Object.assign(resource, {data, receivedAt: Date.now(), error: null, failures: 0});
  } catch (error) {
    resource.failures++;
    resource.error = error instanceof TypeError || error.name === 'TimeoutError' ? 'no master is reachable' : error.message;
  }
  if (resources.get(key) !== resource) return;
  resource.refresh = () => load(key, path, body, resource, intervalMillis);
  const delay = document.hidden ? Math.max(HIDDEN_INTERVAL_MILLIS, intervalMillis) : Math.max(200, intervalMillis - (performance.now() - start));
  resource.timer = setTimeout(resource.refresh, delay);
  listener();
}

// A hidden page polls rarely, so its data is stale when it becomes visible.
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) refreshAll();
});

// Start polling immediately, while the browser is still loading the views.
fleetStatus();
caller();
