// @ts-check
// The operators' changes and the release markers in one timeline, with undo and the change freeze.
import {html, nothing} from './lit-html.js';
import {fleetStatus, poll} from './api.js';
import {button} from './dialog.js';
import {setQueryParam} from './page.js';
import {MAX_ROWS, count, queryParam, table, timestamp} from './format.js';

const FILTERS = {group: 'Group', actor: 'Operator'};
const HEADERS = ['#ID', 'Time (UTC)', 'Command', '~Change', 'Operator', '~Reason', 'Actions'];
const MAX_LISTED_VALUES = 4;

/** @param {string} name @param {string} from @param {string} to */
const valueText = (name, from, to) => `${name}: ${from || '(none)'} → ${to || '(none)'}`;

/** @param {any} change */
function description({command, summary, subject, values, outcome, undo}) {
  if (command === 'mark-release') return html`<b>⚑ ${summary}</b>`;
  const lines = html`<ul class="plain">${values.map(({name, before, after}) => html`<li>${valueText(name, before, after)}</li>`)}</ul>`;
  return html`<span class="message">${values.length ? subject : summary}${outcome === 'applied' ? '' : ` (${outcome})`}</span>
    ${values.length > MAX_LISTED_VALUES ? html`<details><summary>${count(values.length, 'value')}</summary>${lines}</details>` : lines}
    ${undo.problem ? html`<details class="muted"><summary>No undo</summary>${undo.problem}</details>` : nothing}`;
}

/** @param {any} change */
const undoButton = ({id, subject, values, undo}) => undo.problem ? nothing : button('undo', {
  name: `change ${id}`, id, role: undo.role, restores: [subject, ...values.map(({name, before, after}) => valueText(name, after, before))]});

/** The latest changes, filtered by the query parameters. */
export function changes() {
  const query = new URLSearchParams({limit: String(MAX_ROWS)});
  for (const name in FILTERS) if (queryParam(name)) query.set(name, queryParam(name));
  const resource = poll(`/v1/changes?${query}`, 3_000);
  const {changes: all = [], hasMore} = resource.data ?? {};
  const frozen = fleetStatus().data?.problems.some(problem => problem.code === 'CHANGES_FROZEN');
  return html`<div class="title"><h1>${!resource.data ? 'Changes' : all.length ? `${hasMore ? 'The latest ' : ''}${count(all.length, 'change')}` : 'No changes'}</h1>
      <p class="actions">${button('mark-release', {})} ${button(frozen ? 'unfreeze' : 'freeze', {})}</p></div>
    <p class="filter multiple">${Object.entries(FILTERS).map(([name, title]) => html`<label>${title} <input type="search" .value=${queryParam(name)} @change=${event => setQueryParam(name, event.target.value.trim())}></label>`)}</p>
    ${resource.error ? html`<p role="alert">${resource.error}</p>` : nothing}
    ${all.length ? table('Changes', HEADERS, all.map(change => [change.id, timestamp(change.timestampMillis, 'day'), [change.command, change.undo.undoes, change.group].filter(Boolean).join(' '),
      description(change), change.actor, change.reason, undoButton(change)]), true) : nothing}`;
}
