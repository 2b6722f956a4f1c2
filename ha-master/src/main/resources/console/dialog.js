// @ts-check The dialog shared by all commands: a preview, the possible data loss, the reason, and a button that names
//     the command and its target.
import {html, nothing} from './lit-html.js';
import {COMMANDS} from './commands.js';
import {caller, fleetStatus, poll, refreshAll, request} from './api.js';
import {commandsDisabled, redraw} from './page.js';
import {copyButton} from './share.js';
import {count, duration, groupPath, sitePath} from './format.js';

const COMMAND_TIMEOUT_MILLIS = 15_000;
const DATA_LOSS_DELAY_MILLIS = 3_000;
const MAX_NAMED_GROUPS = 3;

/**
 * @typedef {import('./commands.js').Subject} Subject
 *
 * @typedef {object} Form
 * @property {string} action
 * @property {Subject} subject
 * @property {Record<string, string>} values of the dialog's fields, with reason and typed name
 * @property {number} epoch the group's epoch in the plan that the operator is confirming
 * @property {boolean} epochChanged the group has switched since the dialog was opened
 * @property {number} lossAcceptedAt when data loss was accepted; 0 if it was not
 * @property {any} plan the latest switch plan
 * @property {boolean} sent
 * @property {{message: string, accepted: boolean, epoch?: number} | null} result
 * @property {Element | null} previousFocus the previously focused element
 */

/** @type {Form | null} */
let current = null;

/** @param {string} action @param {Subject} subject */
function openDialog(action, subject) {
  const fields = Object.entries(COMMANDS[action].fields ?? {}).map(([name, field]) => [name, field.value ?? field.choices?.[0] ?? '']);
  const values = {to: '', reason: '', typedName: '', ...Object.fromEntries(fields), ...subject.values};
  current = {action, subject, values, epoch: subject.epoch ?? 0, epochChanged: false, lossAcceptedAt: 0, plan: null, sent: false, result: null, previousFocus: document.activeElement};
  redraw(() => /** @type {HTMLElement | null} */ (document.querySelector('.dialog [required]') ?? document.querySelector('.dialog button'))?.focus());
  return current;
}

export function closeDialog() {
  const previousFocus = current?.previousFocus;
  current = null;
  redraw(() => previousFocus instanceof HTMLElement && previousFocus.focus());
}

/** Whether the command dialog is open. */
export const isDialogOpen = () => current !== null;

/**
 * @param {string} action @param {() => void} onClick @param {string} title @param {string} [role] the role that the
 *     subject requires
 */
function roleCheckedButton(action, onClick, title, role) {
  const requiredRole = role === 'admin' && caller()?.role !== role ? role : caller()?.requiredRoles[action];
  return html`<button data-command=${action} class=${COMMANDS[action].dangerous ? 'danger' : ''} ?disabled=${!caller() || !!requiredRole || commandsDisabled()}
    @click=${onClick}>${title}${requiredRole ? html` <small>requires ${requiredRole}</small>` : nothing}</button> `;
}

/** A button that opens the dialog. @param {string} action @param {Subject} subject @param {string} [title] */
export const button = (action, subject, title = COMMANDS[action].title) => roleCheckedButton(action, () => openDialog(action, subject), `${title} …`, subject.role);

/**
 * The button for a problem's hactl command, if the console has a dialog for it. @param {{command: string}}
 * problem @param {number} epoch
 */
export function remedyButton({command}, epoch) {
  const args = command.split(' ');
  for (const subject of [{}, {group: args[1], member: args[2]}, {site: args[2]}]) {
    const action = ['clear-cooldown', 'resume', 'unfreeze', 'end-downtime', 'fence', 'unfence', 'rebuild'].find(name => COMMANDS[name].hactl(subject, {}).filter(Boolean).join(' ') === command);
    if (action) return button(action, {...subject, epoch});
  }
  return nothing;
}

/**
 * A button that sends a safe command without confirmation. @param {string} action @param {Subject} subject @param
 * {string} reason
 */
export const immediateButton = (action, subject, reason) => roleCheckedButton(action, () => send(openDialog(action, {...subject, values: {reason}})), COMMANDS[action].title);

/** The command's target, always taken from the request and never from the page. @param {Form} form */
const subjectName = ({subject, values}) => values.name || subject.name || values.raft || subject.member || subject.group || subject.site || '';

/** Quotes a shell argument. @param {any} argument */
const quoted = argument => /^[\w.:,@/+-]+$/.test(argument) ? argument : `'${String(argument).replaceAll("'", "'\\''")}'`;

/** The equivalent hactl command. @param {Form} form */
const commandLine = ({action, subject, values, lossAcceptedAt}) => ['hactl', ...COMMANDS[action].hactl(subject, values), lossAcceptedAt && '--accept-data-loss', '--reason', values.reason || '...']
  .filter(Boolean).map(quoted).join(' ');

/**
 * Whether the operator must type the target's name. A promotion is a failover if a switchover is not possible. @param
 * {Form} form
 */
const dangerous = ({action, lossAcceptedAt, plan}) => COMMANDS[action].dangerous || lossAcceptedAt > 0 || (action === 'promote' && !(plan?.accepted && plan.kind === 'switchover'));

/**
 * The target member shown on the button; empty for the best candidate. A failover selects it only after sealing, so its
 * plan is not binding.
 * @param {Form} form
 */
const successor = ({action, values, plan}) => values.to || (action === 'switchover' && !values.at && plan?.to) || '';

/**
 * Builds the request body. @param {Form} form @param {string} reason @throws {SyntaxError} if a JSON field is malformed
 */
function requestBody(form, reason) {
  const {action, subject, values, epoch, lossAcceptedAt} = form;
  const spec = COMMANDS[action];
  const fields = {
    // Unless the name was typed, the command must not become a failover, even if the state changed after the plan.
    command: action === 'promote' && !dangerous(form) ? 'switchover' : action,
    reason, actor: caller()?.name || 'console', group: subject.group, member: subject.member ?? successor(form), site: subject.site && {name: subject.site},
    expectedEpoch: spec.expectedEpoch ? epoch : 0, acceptDataLoss: lossAcceptedAt > 0, ...spec.body?.(subject, values)};
  // The masters reject fields that this action does not have, so empty ones are left out.
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value));
}

/** @param {Form} form */
async function send(form) {
  if (form.sent) return;
  form.sent = true;
  redraw();
  try {
    const response = await request('/v1/commands', requestBody(form, form.values.reason), COMMAND_TIMEOUT_MILLIS);
    const result = await response.json();
    form.result = {...result, accepted: response.ok};
  } catch {
    form.result = {message: 'The outcome is unknown: no response was received. Check the audit log before you retry.', accepted: false};
  }
  refreshAll();
  redraw(() => /** @type {HTMLElement | null} */ (document.querySelector('.dialog button'))?.focus());
}

/**
 * The result of a dry run of the command; null while a required field is empty. @param {Form} form @returns {{message:
 * string, accepted: boolean} | null}
 */
function dryRun(form) {
  const spec = COMMANDS[form.action];
  if (Object.entries(spec.fields ?? {}).some(([name, field]) => !field.optional && !form.values[name])) return null;
  if (spec.noDryRun) return {message: '', accepted: true};
  try {
    const resource = poll('/v1/plans', 1_000, {...requestBody(form, '...'), ...spec.plan && {member: form.values.to}});
    return resource.error ? {message: resource.error, accepted: false} : resource.data ?? {message: 'Checking …', accepted: false};
  } catch (error) {
    return {message: error.message, accepted: false};
  }
}

/** Refreshes the switch plan. If the group has switched meanwhile, resets the confirmation. @param {Form} form */
function replan(form) {
  const spec = COMMANDS[form.action];
  const group = spec.expectedEpoch && fleetStatus().data?.groups.find(group => group.name === form.subject.group);
  if (group && group.epoch > form.epoch) {
    Object.assign(form, {epoch: group.epoch, epochChanged: true, lossAcceptedAt: 0});
    Object.assign(form.values, {typedName: '', reason: ''});
  }
  const to = form.values.to || (spec.loss && form.subject.member);
  if ((spec.plan || spec.loss) && form.epoch) {
    const query = new URLSearchParams({kind: spec.plan ?? 'switchover', ...to && {to}});
    form.plan = poll(`/v1/groups/${encodeURIComponent(form.subject.group ?? '')}/plan?${query}`, 1_000).data ?? form.plan;
  }
}

/** Previews moving the groups of a site. @param {any} site @param {string} state the state of the groups to move */
export function sitePlan(site, state) {
  const all = site.groups.filter(move => move.state === state);
  const [movable, blocked] = [all.filter(move => !move.problem), all.filter(move => move.problem)];
  if (!all.length) return html`<p class="summary">No groups to move.</p>`;
  const moved = new Set(movable.map(move => move.group));
  const outageMillis = (fleetStatus().data?.groups ?? []).filter(group => moved.has(group.name) && group.lastSuccessfulSwitch?.kind === 'switchover').map(group => group.lastSuccessfulSwitch.outage.totalMillis);
  const first = movable.filter(move => move.priority === movable[0].priority);
  return html`<ul class="plain plan">
    <li><b>${count(movable.length, 'group')} would move</b>${movable.length ? ': ' : ''}${[...Map.groupBy(movable, move => move.toSite)].map(([to, moves]) => `${moves.length} to ${to}`).join(', ')}</li>
    ${outageMillis.length ? html`<li>Their last switchovers paused writes for ${duration(Math.min(...outageMillis))} to ${duration(Math.max(...outageMillis))} each.</li>` : nothing}
    ${first.length < movable.length ? html`<li>Priority ${first[0].priority} moves first: ${count(first.length, 'group')}.</li>` : nothing}
    <li>${blocked.length ? html`<b class="state degraded">▲ ${blocked.length} blocked</b>: ${blocked.slice(0, MAX_NAMED_GROUPS).map(move => `${move.group} (${move.problem})`).join(', ')}${blocked.length > MAX_NAMED_GROUPS ? ', …' : ''}` : 'No group is blocked.'}</li></ul>`;
}

/** Describes the estimated data loss. @param {Form} form */
function lossEstimate({plan, subject, values}) {
  const candidate = plan?.candidates.find(item => item.member === (subject.member || values.to || plan.to));
  return candidate && candidate.missing != null
    ? `At their last heartbeats, ${candidate.member} was missing ${candidate.missing} ${candidate.unit} of ${plan.primary}. Later writes may be lost, too.`
    : "The amount of data loss is unknown.";
}

/** @param {Form} form @param {string} name @param {import('./commands.js').Field} field */
function input(form, name, field) {
  const change = event => { form.values[name] = event.target.value; redraw(); };
  const value = form.values[name];
  return html`<label>${field.label} ${
    field.choices ? html`<select id=${name} @change=${change}>${field.choices.map(item => html`<option .selected=${item === value}>${item}</option>`)}</select>`
    : field.type === 'lines' ? html`<textarea id=${name} rows=${Math.min(12, 2 + value.split('\n').length)} .value=${value} @input=${change}></textarea>`
    : html`<input id=${name} type=${field.type ?? 'text'} min="0" maxlength="500" autocomplete="off" .value=${value} @input=${change} ?required=${!field.optional}>`}</label>`;
}

/** @param {Form} form */
const candidates = form => html`<label>New primary <select id="to" @change=${event => {
  // A confirmation applies only to the member it was given for.
  Object.assign(form.values, {to: event.target.value, typedName: ''});
  form.lossAcceptedAt = 0;
  redraw();
}}>
  <option value="">best candidate</option>
  ${form.plan?.candidates.map(item => html`<option value=${item.member} .selected=${form.values.to === item.member}>${item.member}${item.site ? `, ${item.site}` : ''}${item.eligible ? '' : ' (not eligible)'}</option>`)}</select></label>`;

/** @param {Form} form @param {string} title */
function confirmation(form, title) {
  const spec = COMMANDS[form.action];
  replan(form);
  const {plan, values} = form;
  const preview = dryRun(form);
  const site = spec.moves && poll(`/v1/sites/${encodeURIComponent(form.subject.site ?? '')}`, 1_000).data;
  const mustType = dangerous(form);
  const seconds = form.lossAcceptedAt ? Math.ceil((form.lossAcceptedAt + DATA_LOSS_DELAY_MILLIS - Date.now()) / 1_000) : 0;
  const ready = preview?.accepted && values.reason.trim() && (!mustType || values.typedName === subjectName(form)) && seconds <= 0 && !form.sent && !commandsDisabled();
  return html`
    ${form.epochChanged ? html`<p class="state down" role="alert">✕ The group has switched since you opened this dialog. Review the new plan.</p>` : nothing}
    ${spec.description ? html`<p>${spec.description}</p>` : nothing}
    ${site ? sitePlan(site, spec.moves ?? '') : nothing}
    <dl class="plan">
      ${preview?.message ? html`<dt>${preview.accepted ? 'Expected result' : 'Cannot run'}</dt><dd class=${preview.accepted ? '' : 'state degraded'}>${preview.message}</dd>` : nothing}
      ${form.subject.restores ? html`<dt>Changes</dt><dd>${form.subject.restores.map(line => html`<div>${line}</div>`)}</dd>` : nothing}
      ${plan?.accepted && !form.lossAcceptedAt && (!values.to || plan.to === values.to) ? html`<dt>Data loss</dt><dd>${plan.loss}</dd>
        ${plan.warnings.map(warning => html`<dt>Warning</dt><dd class="state degraded">${warning}</dd>`)}
        <dt>Without writes</dt><dd>${plan.outage.description}</dd>` : nothing}</dl>
    ${spec.plan ? candidates(form) : nothing}
    ${Object.entries(spec.fields ?? {}).map(([name, field]) => input(form, name, field))}
    ${spec.loss ? html`<label class="loss"><input id="loss" type="checkbox" .checked=${form.lossAcceptedAt > 0}
      @change=${event => { form.lossAcceptedAt = event.target.checked ? Date.now() : 0; values.typedName = ''; redraw(); }}>
      <span>Proceed even if acknowledged writes are lost <span class="remedy">${lossEstimate(form)}</span></span></label>` : nothing}
    ${input(form, 'reason', {label: 'Reason, for the audit log (required)'})}
    ${mustType ? html`<label>Type <b>${subjectName(form)}</b> to confirm <input id="typed" .value=${values.typedName} autocomplete="off" required
      @input=${event => { values.typedName = event.target.value; redraw(); }}></label>` : nothing}
    <p class="terminal"><code>${commandLine(form)}</code> ${copyButton('Copy', () => commandLine(form))}</p>
    <p class="actions"><button type="button" @click=${closeDialog}>Cancel</button>
      <button class="submit ${mustType ? 'danger' : ''}" ?disabled=${!ready}>${form.sent ? 'Sending …' : `${title}${spec.plan ? ` to ${successor(form) || 'the best candidate'}` : ''}${seconds > 0 ? ` (${seconds})` : ''}`}</button></p>`;
}

/** @param {Form} form @param {NonNullable<Form['result']>} result */
function outcome({action, subject, values}, {message, accepted, epoch}) {
  const switches = accepted && epoch && !values.at && ['switchover', 'failover', 'promote', 'drill', 'drill-kill'].includes(action);
  const path = switches ? groupPath(subject.group ?? '', 'switches', epoch) : accepted && subject.site ? sitePath(subject.site) : '';
  return html`<p class="summary ${accepted ? 'accepted' : 'state down'}" role="status">${accepted ? '' : '✕ '}${message}</p>
    <p>${path ? html`<a href=${path}>View progress</a>` : accepted ? nothing : html`<a href="/console/switches">Audit log</a>`}</p>
    <p class="actions"><button type="button" @click=${closeDialog}>Close</button></p>`;
}

/** The dialog; nothing if it is closed. */
export function dialog() {
  const form = current;
  if (!form) return nothing;
  const name = subjectName(form) || (['pause', 'resume'].includes(form.action) ? 'the whole fleet' : '');
  const title = COMMANDS[form.action].title + (name && `: ${name}`) + (form.subject.member ? ` of ${form.subject.group}` : '');
  return html`<div class="backdrop"><div class="dialog" role="dialog" aria-modal="true" aria-labelledby="command-title">
    <form @submit=${event => { event.preventDefault(); send(form); }}><h2 id="command-title">${title}</h2>
    ${form.result ? outcome(form, form.result) : COMMANDS[form.action].description || COMMANDS[form.action].plan || COMMANDS[form.action].moves ? confirmation(form, title) : html`<p role="status">Sending …</p>`}</form></div></div>`;
}
