// Charts of requests, latency, errors, CPU and disk usage over up to a day, for the cluster, a table or a
// node.
import {html, useEffect, useRef, useState} from './lib/preact.js';
import {get, serverNow} from './api.js';
import {usePoll} from './poll.js';
import {Loading, Problem, Tabs} from './parts.js';
import {clock, compact, count, day, milliseconds} from './format.js';

export const spans = {'15 min': 15, '1 h': 60, '6 h': 360, '24 h': 1440};

const minute = seconds => clock(seconds * 1000).slice(0, 5);

// These colours are visible on both light and dark backgrounds. The dashes distinguish the lines without
// colour.
const styles = [{stroke: '#17998b', fill: '#17998b22'}, {stroke: '#c9741a', dash: [6, 3]}];

// Chart definitions. lines maps each label to a field of the data points, top is the minimum upper end of the
// y axis, and ofAll is the title to use for the whole cluster. If sparse is set, 0 means that there was
// nothing to measure.
const charts = [
  {title: 'Requests per second', lines: {Reads: 'reads_per_sec', Writes: 'writes_per_sec'}, show: count, top: 1},
  {title: 'Latency in ms, 99th percentile', lines: {Reads: 'read_p99_ms', Writes: 'write_p99_ms'}, show: milliseconds, top: 1, sparse: true},
  {title: 'Errors per second', lines: {Errors: 'failed_per_sec'}, show: count, top: 1},
  {title: 'CPUs in use', ofAll: 'CPUs in use, busiest node', lines: {CPUs: 'cpus'}, show: n => n.toFixed(2), top: 1},
  {title: 'Disk in use, %', ofAll: 'Disk in use, fullest node, %', lines: {Disk: 'disk_percent'}, show: n => n.toFixed(1) + ' %', top: 100},
];

// History shows the charts, followed by its children in the same grid.
export function History({table = '', node = '', children}) {
  const [span, setSpan] = useState('15 min');
  const {data, error} = usePoll(() => get('history?' + new URLSearchParams({minutes: spans[span], table, node})), 10, [span]);
  const shown = table ? charts.slice(0, 2) : charts; // only these two are recorded per table
  return html`<section class="history">
    <div class="heading"><h2>History</h2><${Tabs} label="Time range" names=${Object.keys(spans)} chosen=${span} choose=${setSpan} /></div>
    <${Problem} text=${!data && error} />
    <div class="charts">${shown.map(chart => html`<div class="card" key=${chart.title}><h3>${!node && chart.ofAll || chart.title}</h3>
      <div class="window chart">${!data ? !error && html`<${Loading} />` :
        data.points.length ? html`<${Chart} chart=${chart} history=${data} />` : html`<p class="quiet">No data for this period.</p>`}</div></div>`)}
      ${children}</div>
    ${data && html`<${Since} ...${data} /><${Gap} why=${missingIn(data.points)} /><${Gap} why=${emptyColumns(data).length > 0 && 'Hatched, without a line: no node has data for this period.'} />`}
  </section>`;
}

// Since shows when the data starts, if that is after the start of the chart. Otherwise the empty part could
// be mistaken for a period without requests.
function Since({first, points: [oldest]}) {
  if (!oldest || oldest.time === first) return null;
  const date = day(oldest.time * 1000);
  return html`<p class="since quiet">Data is available only since ${date === day(serverNow()) ? '' : date + ', '}${minute(oldest.time)}.
    The history is kept in memory, so it is lost if all replica servers are stopped at the same time.</p>`;
}

// emptyColumns returns the times after the first data point for which no node has data.
function emptyColumns({last, step, points}) {
  const known = new Set(points.map(p => p.time)), empty = [];
  for (let time = points[0]?.time ?? last; time < last; time += step) if (!known.has(time)) empty.push(time);
  return empty;
}

// missingIn returns a note that names the nodes whose data is missing from the hatched columns.
function missingIn(points) {
  const nodes = [...new Set(points.flatMap(p => p.missing))];
  const named = nodes.slice(0, 5).join(', ') + (nodes.length > 5 ? ` and ${nodes.length - 5} more nodes` : '');
  return nodes.length > 0 && `Hatched: no data from ${named} for this period. The lines show the other nodes.`;
}

export const Gap = ({why}) => why && html`<p class="gap">${why}</p>`;

// hatch draws hatching over the columns in which some node's data is missing.
function hatch(plot, history) {
  const {points, step} = history;
  const times = [...points.filter(p => p.missing.length).map(p => p.time), ...emptyColumns(history)];
  const {ctx, bbox: {left, top, width, height}} = plot;
  const place = time => Math.min(left + width, Math.max(left, plot.valToPos(time, 'x', true)));
  ctx.save();
  ctx.beginPath();
  for (const time of times) ctx.rect(place(time - step / 2), top, place(time + step / 2) - place(time - step / 2), height);
  ctx.clip();
  ctx.beginPath();
  for (let x = left - height; x < left + width; x += 8 * devicePixelRatio) {
    ctx.moveTo(x, top + height);
    ctx.lineTo(x + height, top);
  }
  Object.assign(ctx, {strokeStyle: '#8887', lineWidth: 1});
  ctx.setLineDash([]);
  ctx.stroke();
  ctx.restore();
}

// seriesOf returns the data for uPlot: an array of times, followed by one array of values per line. null
// makes a gap.
function seriesOf({lines, sparse}, {first, last, step, points}) {
  const at = new Map(points.map(p => [p.time, p]));
  const times = Array.from({length: (last - first) / step + 1}, (_, i) => first + i * step);
  return [times, ...Object.values(lines).map(member => times.map(t => at.get(t)?.[member] ?? null).map(n => (sparse && n === 0 ? null : n)))];
}

// lonely returns the indexes of isolated values, which are drawn as dots because a line would not show them.
const lonely = values => values.flatMap((n, i) => (n !== null && (values[i - 1] ?? values[i + 1] ?? null) === null ? [i] : []));

const legendHeight = 30;

function Chart({chart, history}) {
  const box = useRef();
  const series = seriesOf(chart, history), labels = Object.keys(chart.lines);
  const show = n => (n === null ? '–' : chart.show(n));
  useEffect(() => {
    const parent = box.current;
    const size = () => ({width: parent.clientWidth, height: parent.clientHeight - legendHeight});
    const style = getComputedStyle(parent);
    const axis = {stroke: () => style.color, font: '12px ' + style.fontFamily, grid: {stroke: '#8882', width: 1}, ticks: {show: false}};
    const plot = new uPlot({
      ...size(),
      padding: [10, 16, 0, 0],
      hooks: {draw: [drawn => hatch(drawn, history)]},
      scales: {y: {range: (_, least, most) => [0, chart.top === 100 ? 100 : Math.max(chart.top, most * 1.1)]}},
      axes: [{...axis, size: 26, space: 70, values: (_, all) => all.map(minute)}, {...axis, size: 40, space: 24, values: (_, all) => all.map(compact)}],
      // The legend shows the latest values unless the pointer is over the chart.
      series: [{value: (_, t) => minute(t ?? history.last)}, ...labels.map((label, i) => ({
        ...styles[i], label, width: 2, points: {show: false, filter: () => lonely(series[i + 1]), fill: styles[i].stroke},
        value: (_, n, line, column) => show(series[line][column ?? series[0].length - 1]),
      }))],
    }, series, parent);
    const resized = new ResizeObserver(() => plot.setSize(size()));
    resized.observe(parent);
    const theme = matchMedia('(prefers-color-scheme: dark)');
    theme.onchange = () => plot.redraw();
    return () => { theme.onchange = null; resized.disconnect(); plot.destroy(); };
  }, [history]);
  const highest = labels.map((label, i) => `${label} at most ${show(Math.max(...series[i + 1]))}`).join(', ');
  return html`<div ref=${box} role="img" aria-label=${`${chart.title}: ${highest}`}></div>`;
}
