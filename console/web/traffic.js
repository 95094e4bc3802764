// Requests over time, from the same counts as the heat map.
import {html, useEffect, useRef, useState} from './lib/preact.js';
import {get, usePoll} from './api.js';
import {Loading, Tabs} from './parts.js';
import {clock, compact, count} from './format.js';

export const spans = {'15 min': 15, '1 h': 60, '6 h': 360, '24 h': 1440};

export function Traffic({table = ''}) {
  const [span, setSpan] = useState('15 min');
  const {data, error} = usePoll(async () => seriesOf(await get(`heat?minutes=${spans[span]}&table=${encodeURIComponent(table)}`)), 20, [span]);
  return html`<section class="card">
    <div class="heading"><h2>Requests per second</h2><${Tabs} label="Time shown" names=${Object.keys(spans)} chosen=${span} choose=${setSpan} /></div>
    <div class="window chart">${!data ? html`<${Loading} error=${error} />` :
      data.length ? html`<${Chart} series=${data} />` : html`<p class="quiet">No requests in this time.</p>`}</div>
  </section>`;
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

function Chart({series}) {
  const box = useRef();
  useEffect(() => {
    const parent = box.current;
    const size = () => ({width: parent.clientWidth, height: parent.clientHeight - legendHeight});
    const style = getComputedStyle(parent);
    const axis = {stroke: () => style.color, font: '12px ' + style.fontFamily, grid: {stroke: '#8882', width: 1}, ticks: {show: false}};
    const minute = t => clock(t * 1000).slice(0, 5);
    const plot = new uPlot({
      ...size(),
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
  }, [series]);
  return html`<div ref=${box} role="img" aria-label=${`At most ${count(Math.max(...series[1]))} reads and ${count(Math.max(...series[2]))} writes per second`}></div>`;
}
