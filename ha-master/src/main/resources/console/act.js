// @ts-check
// The dialog shared by all commands: a preview, the possible data loss, the reason, and a button that names the command and its target.
import {html, nothing} from './lit-html.js';
import {ACTS} from './acts.js';
import {answer, askAgain, me, picture, request} from './answers.js';
import {draw, unreliable} from './app.js';
import {copyButton} from './share.js';
import {sitePlan} from './sites.js';
import {groupPath, sitePath, span} from './words.js';

const LIMIT_MILLIS = 15_000;
const LOSS_MILLIS = 3_000;

/**
 * @typedef {import('./acts.js').About} About
 *
 * @typedef {object} Open
 * @property {string} action
 * @property {About} about
 * @property {Record<string, string>} values of the dialog's fields, with reason and typed name
 * @property {number} epoch the group's epoch in the plan that the operator is confirming
 * @property {boolean} moved the group has switched since the dialog was opened
 * @property {number} lossAt when data loss was accepted; 0 if it was not
 * @property {any} plan the latest switch plan
 * @property {boolean} sent
 * @property {{message: string, accepted: boolean, epoch?: number} | null} result
 * @property {Element | null} before the previously focused element
 */

/** @type {Open | null} */
let open = null;

/** @param {string} action @param {About} about */
function begin(action, about) {
  const fields = Object.entries(ACTS[action].fields ?? {}).map(([name, field]) => [name, field.value ?? field.of?.[0] ?? '']);
  const values = {to: '', reason: '', typed: '', ...Object.fromEntries(fields), ...about.values};
  open = {action, about, values, epoch: about.epoch ?? 0, moved: false, lossAt: 0, plan: null, sent: false, result: null, before: document.activeElement};
  draw(() => /** @type {HTMLElement | null} */ (document.querySelector('.dialog [required]') ?? document.querySelector('.dialog button'))?.focus());
  return open;
}

export function close() {
  const before = open?.before;
  open = null;
  draw(() => before instanceof HTMLElement && before.focus());
}

/** Whether the command dialog is open. */
export const acting = () => open !== null;

/** @param {string} action @param {() => void} press @param {string} title */
function guarded(action, press, title) {
  const needs = me()?.requiredRoles[action];
  return html`<button data-act=${action} class=${ACTS[action].typed ? 'danger' : ''} ?disabled=${!me() || !!needs || unreliable()}
    @click=${press}>${title}${needs ? html` <small>needs ${needs}</small>` : nothing}</button> `;
}

/** A button that opens the dialog. @param {string} action @param {About} about @param {string} [title] */
export const button = (action, about, title = ACTS[action].title) => guarded(action, () => begin(action, about), `${title} …`);

/** The button for a problem's hactl command, if the console has a dialog for it. @param {{command: string}} problem @param {number} epoch */
export function remedyButton({command}, epoch) {
  const words = command.split(' ');
  for (const about of [{}, {group: words[1], member: words[2]}, {site: words[2]}]) {
    const action = ['ack', 'resume', 'end-downtime', 'fence', 'unfence', 'rebuild'].find(name => ACTS[name].hactl(about, {}).filter(Boolean).join(' ') === command);
    if (action) return button(action, {...about, epoch});
  }
  return nothing;
}

/** A button that sends a safe command without confirmation. @param {string} action @param {About} about @param {string} reason */
export const atOnce = (action, about, reason) => guarded(action, () => send(begin(action, {...about, values: {reason}})), ACTS[action].title);

/** The command's target, always taken from the request and never from the page. @param {Open} one */
const object = ({about, values}) => values.name || about.name || values.raft || about.member || about.group || about.site || '';

/** Quotes a shell argument. @param {any} word */
const quoted = word => /^[\w.:,@/+-]+$/.test(word) ? word : `'${String(word).replaceAll("'", "'\\''")}'`;

/** The equivalent hactl command. @param {Open} one */
const command = ({action, about, values, lossAt}) => ['hactl', ...ACTS[action].hactl(about, values), lossAt && '--accept-data-loss', '--reason', values.reason || '...']
  .filter(Boolean).map(quoted).join(' ');

/** Whether the operator must type the target's name. A promotion is a failover if a switchover is not possible. @param {Open} one */
const dangerous = ({action, lossAt, plan}) => ACTS[action].typed || lossAt > 0 || (action === 'promote' && !(plan?.accepted && plan.kind === 'switchover'));

/**
 * The target member shown on the button; empty for the best candidate. A failover selects it only after sealing, so its plan is not binding.
 * @param {Open} one
 */
const successor = ({action, values, plan}) => values.to || (action === 'switchover' && !values.at && plan?.to) || '';

/** Builds the request body. @param {Open} one @param {string} reason @throws {SyntaxError} if a JSON field is malformed */
function act(one, reason) {
  const {action, about, values, epoch, lossAt} = one;
  const kind = ACTS[action];
  const fields = {
    // Unless the name was typed, the command must not become a failover, even if the state changed after the plan.
    command: action === 'promote' && !dangerous(one) ? 'switchover' : action,
    reason, actor: me()?.name || 'console', group: about.group, member: about.member ?? successor(one), site: about.site && {name: about.site},
    expectedEpoch: kind.expectedEpoch ? epoch : 0, acceptDataLoss: lossAt > 0, ...kind.more?.(about, values)};
  // The masters reject fields that this action doesn't have, so empty ones are left out.
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value));
}

/** @param {Open} one */
async function send(one) {
  if (one.sent) return;
  one.sent = true;
  draw();
  try {
    const response = await request('/v1/commands', act(one, one.values.reason), LIMIT_MILLIS);
    const result = await response.json();
    one.result = {...result, accepted: response.ok};
  } catch {
    one.result = {message: 'The outcome is unknown: no response was received. Check the audit log before you retry.', accepted: false};
  }
  askAgain();
  draw(() => /** @type {HTMLElement | null} */ (document.querySelector('.dialog button'))?.focus());
}

/** The result of a dry run of the command; null while a required field is empty. @param {Open} one @returns {{message: string, accepted: boolean} | null} */
function verdict(one) {
  const kind = ACTS[one.action];
  if (Object.entries(kind.fields ?? {}).some(([name, field]) => !field.optional && !one.values[name])) return null;
  if (kind.unjudged) return {message: '', accepted: true};
  try {
    const asked = answer('/v1/plans', 1_000, {...act(one, '...'), ...kind.plan && {member: one.values.to}});
    return asked.error ? {message: asked.error, accepted: false} : asked.data ?? {message: 'Checking …', accepted: false};
  } catch (error) {
    return {message: error.message, accepted: false};
  }
}

/** Refreshes the switch plan. If the group has switched meanwhile, resets the confirmation. @param {Open} one */
function replan(one) {
  const kind = ACTS[one.action];
  const now = kind.expectedEpoch && picture().data?.groups.find(group => group.name === one.about.group);
  if (now && now.epoch > one.epoch) {
    Object.assign(one, {epoch: now.epoch, moved: true, lossAt: 0});
    Object.assign(one.values, {typed: '', reason: ''});
  }
  const to = one.values.to || (kind.loss && one.about.member);
  if ((kind.plan || kind.loss) && one.epoch) {
    const query = new URLSearchParams({kind: kind.plan ?? 'switchover', ...to && {to}});
    one.plan = answer(`/v1/groups/${encodeURIComponent(one.about.group ?? '')}/plan?${query}`, 1_000).data ?? one.plan;
  }
}

/** Describes the estimated data loss. @param {Open} one */
function estimate({plan, about, values}) {
  const candidate = plan?.candidates.find(each => each.member === (about.member || values.to || plan.to));
  return candidate && candidate.missing != null
    ? `At their last heartbeats, ${candidate.member} lacked ${candidate.missing} ${candidate.unit} of ${plan.primary}. Later writes may be lost, too.`
    : "The amount of data loss is unknown.";
}

/** @param {Open} one @param {string} name @param {import('./acts.js').Field} field */
function input(one, name, field) {
  const change = event => { one.values[name] = event.target.value; draw(); };
  const value = one.values[name];
  return html`<label>${field.label} ${
    field.of ? html`<select id=${name} @change=${change}>${field.of.map(each => html`<option .selected=${each === value}>${each}</option>`)}</select>`
    : field.type === 'lines' ? html`<textarea id=${name} rows=${Math.min(12, 2 + value.split('\n').length)} .value=${value} @input=${change}></textarea>`
    : html`<input id=${name} type=${field.type ?? 'text'} min="0" maxlength="500" autocomplete="off" .value=${value} @input=${change} ?required=${!field.optional}>`}</label>`;
}

/** @param {Open} one */
const candidates = one => html`<label>New primary <select id="to" @change=${event => {
  // A confirmation applies only to the member it was given for.
  Object.assign(one.values, {to: event.target.value, typed: ''});
  one.lossAt = 0;
  draw();
}}>
  <option value="">best candidate</option>
  ${one.plan?.candidates.map(each => html`<option value=${each.member} .selected=${one.values.to === each.member}>${each.member}${each.site ? `, ${each.site}` : ''}${each.eligible ? '' : ' (not eligible)'}</option>`)}</select></label>`;

/** @param {Open} one @param {string} title */
function asking(one, title) {
  const kind = ACTS[one.action];
  replan(one);
  const {plan, values} = one;
  const said = verdict(one);
  const site = kind.moves && answer(`/v1/sites/${encodeURIComponent(one.about.site ?? '')}`, 1_000).data;
  const typed = dangerous(one);
  const seconds = one.lossAt ? Math.ceil((one.lossAt + LOSS_MILLIS - Date.now()) / 1_000) : 0;
  const ready = said?.accepted && values.reason.trim() && (!typed || values.typed === object(one)) && seconds <= 0 && !one.sent && !unreliable();
  return html`
    ${one.moved ? html`<p class="state down" role="alert">✕ The group has switched since you opened this. This is the new plan.</p>` : nothing}
    ${kind.does ? html`<p>${kind.does}</p>` : nothing}
    ${site ? sitePlan(site, kind.moves ?? '') : nothing}
    <dl class="plan">
      ${said?.message ? html`<dt>${said.accepted ? 'Expected result' : 'Not ready'}</dt><dd class=${said.accepted ? '' : 'state degraded'}>${said.message}</dd>` : nothing}
      ${plan?.accepted && !one.lossAt && (!values.to || plan.to === values.to) ? html`<dt>Would be lost</dt><dd>${plan.loss}</dd>
        <dt>Without writes</dt><dd>${plan.outage.expectedMillis == null ? plan.outage.description : `about ${span(plan.outage.expectedMillis)}, based on earlier switches`}</dd>` : nothing}</dl>
    ${kind.plan ? candidates(one) : nothing}
    ${Object.entries(kind.fields ?? {}).map(([name, field]) => input(one, name, field))}
    ${kind.loss ? html`<label class="loss"><input id="loss" type="checkbox" .checked=${one.lossAt > 0}
      @change=${event => { one.lossAt = event.target.checked ? Date.now() : 0; values.typed = ''; draw(); }}>
      <span>Proceed even if acknowledged writes are lost <span class="todo">${estimate(one)}</span></span></label>` : nothing}
    ${input(one, 'reason', {label: 'Reason, for the audit log (required)'})}
    ${typed ? html`<label>Type <b>${object(one)}</b> to confirm <input id="typed" .value=${values.typed} autocomplete="off" required
      @input=${event => { values.typed = event.target.value; draw(); }}></label>` : nothing}
    <p class="terminal"><code>${command(one)}</code> ${copyButton('Copy', () => command(one))}</p>
    <p class="acts"><button type="button" @click=${close}>Cancel</button>
      <button class="go ${typed ? 'danger' : ''}" ?disabled=${!ready}>${one.sent ? 'Sent …' : `${title}${kind.plan ? ` to ${successor(one) || 'the best candidate'}` : ''}${seconds > 0 ? ` (${seconds})` : ''}`}</button></p>`;
}

/** @param {Open} one @param {NonNullable<Open['result']>} result */
function answered({action, about, values}, {message, accepted, epoch}) {
  const switches = accepted && epoch && !values.at && ['switchover', 'failover', 'promote', 'drill', 'drill-kill'].includes(action);
  const where = switches ? groupPath(about.group ?? '', 'switches', epoch) : accepted && about.site ? sitePath(about.site) : '';
  return html`<p class="summary ${accepted ? 'done' : 'state down'}" role="status">${accepted ? '' : '✕ '}${message}</p>
    <p>${where ? html`<a href=${where}>See how it goes</a>` : accepted ? nothing : html`<a href="/console/switches">Audit log</a>`}</p>
    <p class="acts"><button type="button" @click=${close}>Close</button></p>`;
}

/** The dialog; nothing if it is closed. */
export function dialog() {
  const one = open;
  if (!one) return nothing;
  const name = object(one) || (['pause', 'resume'].includes(one.action) ? 'the whole fleet' : '');
  const title = ACTS[one.action].title + (name && `: ${name}`) + (one.about.member ? ` of ${one.about.group}` : '');
  return html`<div class="shade"><div class="dialog" role="dialog" aria-modal="true" aria-labelledby="act">
    <form @submit=${event => { event.preventDefault(); send(one); }}><h2 id="act">${title}</h2>
    ${one.result ? answered(one, one.result) : ACTS[one.action].does || ACTS[one.action].plan || ACTS[one.action].moves ? asking(one, title) : html`<p role="status">Sent …</p>`}</form></div></div>`;
}
