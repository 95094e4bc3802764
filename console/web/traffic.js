// Requests over time, from the same counts as the heat map.
import {html, useEffect, useRef, useState} from './lib/preact.js';
import {get, usePoll} from './api.js';
import {Loading, Tabs} from './parts.js';
import {clock, compact, count} from './format.js';

export const spans = {'15 min': 15, '1 h': 60, '6 h': 360, '24 h': 1440};

export function Traffic({table = '', nodes}) {
  const [span, setSpan] = useState('15 min');
  const {data, error} = usePoll(async () => seriesOf(await get(`heat?minutes=${spans[span]}&table=${encodeURIComponent(table)}`)), 20, [span]);
  const gap = gapOf(nodes, spans[span]);
  return html`<section class="card">
    <div class="heading"><h2>Requests per second</h2><${Tabs} label="Time shown" names=${Object.keys(spans)} chosen=${span} choose=${setSpan} /></div>
    <div class="window chart">${!data ? html`<${Loading} error=${error} />` :
      data.length ? html`<${Chart} series=${data} gap=${gap.until} />` : html`<p class="quiet">${gap.until ? 'No requests are on record.' : 'No requests in this time.'}</p>`}</div>
    <${Gap} ...${gap} />
  </section>`;
}

// gapOf tells up to which second the history is incomplete, and why. Each node counts the requests
// that it serves in its own memory, so the counts of a node that is away or has restarted are missing.
export function gapOf(nodes, minutes) {
  const away = nodes.filter(n => n.state !== 'alive');
  if (away.length) return {until: Infinity, why: `Incomplete: the requests that ${away.map(n => n.address).join(', ')} served are missing.`};
  const newest = nodes.reduce((a, b) => (b.started > a.started ? b : a), {started: 0});
  if (newest.started < Date.now() / 1000 - 60 * minutes) return {};
  return {until: newest.started, why: `Incomplete before ${clock(newest.started * 1000)}, when ${newest.address} started counting.`};
}

export const Gap = ({why}) => why && html`<p class="gap">${why}</p>`;

// shade hatches a chart up to a second.
function shade(plot, until) {
  const {ctx, bbox: {left, top, width, height}} = plot;
  const end = until >= plot.scales.x.max ? left + width : plot.valToPos(until, 'x', true);
  if (!(end > left)) return;
  ctx.save();
  ctx.beginPath();
  ctx.rect(left, top, end - left, height);
  ctx.clip();
  ctx.beginPath();
  for (let x = left - height; x < end; x += 12 * devicePixelRatio) {
    ctx.moveTo(x, top + height);
    ctx.lineTo(x + height, top);
  }
  Object.assign(ctx, {strokeStyle: '#8885', lineWidth: 1});
  ctx.setLineDash([]);
  ctx.stroke();
  ctx.restore();
}

// seriesOf gives times, reads and writes. The last column is still being counted.
function seriesOf({maps, now}) {
  if (maps.length === 0) return [];
  const {first, step, reads} = maps[0];
  const times = reads[0].map((_, x) => (first + x * step) * 60);
  const seconds = t => Math.min(step * 60, Math.max(1, now - t));
  const rates = rows => times.map((t, x) => rows.reduce((sum, row) => sum + row[x], 0) / seconds(t));
  return [times, rates(maps.flatMap(m => m.reads)), rates(maps.flatMap(m => m.writes))];
}

// These colours stand out on the light and the dark ground alike, and differ without hue by their dashes.
const lines = [{label: 'Reads', stroke: '#17998b', fill: '#17998b22'}, {label: 'Writes', stroke: '#c9741a', dash: [6, 3]}];
const legendHeight = 32;

function Chart({series, gap}) {
  const box = useRef();
  useEffect(() => {
    const parent = box.current;
    const size = () => ({width: parent.clientWidth, height: parent.clientHeight - legendHeight});
    const style = getComputedStyle(parent);
    const axis = {stroke: () => style.color, font: '12px ' + style.fontFamily, grid: {stroke: '#8882', width: 1}, ticks: {show: false}};
    const minute = t => clock(t * 1000).slice(0, 5);
    const plot = new uPlot({
      ...size(),
      hooks: {draw: [drawn => shade(drawn, gap)]},
      scales: {y: {range: (_, least, most) => [0, Math.max(1, most * 1.1)]}},
      axes: [{...axis, size: 26, space: 70, values: (_, all) => all.map(minute)}, {...axis, size: 44, values: (_, all) => all.map(compact)}],
      series: [{value: (_, t) => minute(t ?? series[0].at(-1))},
        ...lines.map((line, i) => ({...line, width: 2, points: {show: false}, value: (_, n) => count(n ?? series[i + 1].at(-1))}))],
    }, series, parent);
    const resized = new ResizeObserver(() => plot.setSize(size()));
    resized.observe(parent);
    const theme = matchMedia('(prefers-color-scheme: dark)');
    theme.onchange = () => plot.redraw();
    return () => { theme.onchange = null; resized.disconnect(); plot.destroy(); };
  }, [series, gap]);
  return html`<div ref=${box} role="img" aria-label=${`At most ${count(Math.max(...series[1]))} reads and ${count(Math.max(...series[2]))} writes per second`}></div>`;
}
