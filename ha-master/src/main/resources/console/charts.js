// @ts-check
import {html, svg} from './lit-html.js';
import {duration, isNarrow, timestamp} from './format.js';

const LEFT = 52;
const TOP = 10;
const BOTTOM = 90;
/** The smallest maximum of the vertical axis, so that noise does not look like a spike. */
const MIN_SCALE_MILLIS = 100;

/** Rounds up to 1, 2 or 5 times a power of ten, in ms or, from one minute, in minutes. @param {number} ms */
function scale(ms) {
  const unit = ms > 50_000 ? 60_000 : 1;
  const power = unit * 10 ** Math.floor(Math.log10(ms / unit));
  return [1, 2, 5, 10].map(factor => factor * power).find(top => top >= ms) ?? ms;
}

/**
 * A step chart of one field of a group's history. The line is interrupted where the value is unknown.
 * @param {string} title @param {any} history @param {string} field
 */
export function chart(title, {fromMillis, toMillis, stepMillis, samples}, field) {
  const points = samples.filter(sample => sample[field] != null);
  if (!points.length) return html`<section><h2>${title}</h2><p class="muted">Not reported in the last hour.</p></section>`;
  const peak = points.reduce((a, b) => b[field] > a[field] ? b : a);
  const last = points.at(-1);
  const top = scale(Math.max(MIN_SCALE_MILLIS, peak[field]));
  const width = isNarrow() ? 350 : 660;
  const x = ms => LEFT + (Math.min(ms, toMillis) - fromMillis) * (width - LEFT - 2) / (toMillis - fromMillis);
  const y = ms => BOTTOM - ms * (BOTTOM - TOP) / top;
  const line = points.map((point, i) =>
    `${point.timestampMillis - points[i - 1]?.timestampMillis === stepMillis ? 'V' : `M${x(point.timestampMillis)} `}${y(point[field])}H${x(point.timestampMillis + stepMillis)}`).join('');
  return html`<section><h2>${title}</h2><svg class="chart" viewBox="0 0 ${width} ${BOTTOM + 20}" role="img" aria-label="${title} in the last hour; the next line summarizes it">
    ${[0, top / 2, top].map(ms => svg`<path class="tick" d="M${LEFT} ${y(ms)}H${width}"/><text class="small" x=${LEFT - 6} y=${y(ms) + 4} text-anchor="end">${duration(ms)}</text>`)}
    ${[60, 45, 30, 15, 0].map(minutes =>
      svg`<text class="small" x=${x(toMillis - minutes * 60_000)} y=${BOTTOM + 17} text-anchor=${minutes ? 'middle' : 'end'}>${minutes ? `−${minutes} min` : 'now'}</text>`)}
    <path class="series" d=${line}/></svg>
    <p class="muted">${toMillis - last.timestampMillis > 2 * stepMillis ? html`Unknown since ${timestamp(last.timestampMillis + stepMillis)} UTC` : `Latest ${duration(last[field])}`};
      maximum ${duration(peak[field])}${peak[field] ? html` at ${timestamp(peak.timestampMillis)} UTC` : ''}.</p></section>`;
}
