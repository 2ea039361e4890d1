/* The nodes and shards as this node sees them, asked for anew every two seconds while somebody looks. */
'use strict';

const pause_ms = 2000;
const patience_ms = 8000; // more than a node waits for others

async function ask(path) {
  return (await fetch(path, { signal: AbortSignal.timeout(patience_ms) })).json();
}

/* Cells are text, {text, bad}, or {text, link}; numbers stand at the right. */
function cell(tag, content) {
  const element = document.createElement(tag);
  const { text, bad, link } = typeof content === 'object' ? content : { text: content };
  const inner = link ? element.appendChild(document.createElement('a')) : element;
  inner.textContent = text;
  if (link) {
    inner.href = link;
  }
  element.classList.toggle('bad', Boolean(bad));
  element.classList.toggle('number', typeof text === 'number');
  return element;
}

function show(id, titles, rows) {
  const lines = [[titles, 'th'], ...rows.map((row) => [row, 'td'])].map(([cells, tag]) => {
    const line = document.createElement('tr');
    line.append(...cells.map((content) => cell(tag, content)));
    return line;
  });
  document.getElementById(id).replaceChildren(...lines);
}

function nodeRow(node, disks) {
  const disk = disks[node.name] || '';
  return [
    { text: node.name, link: node.http ? `http://${node.http}/` : undefined },
    { text: node.silent ? 'silent' : node.up ? 'up' : 'down', bad: !node.up },
    { text: disk, bad: disk !== 'well' },
    node.http,
    node.client,
  ];
}

function shardRow(shard) {
  const leader = { text: shard.leader || 'none', bad: !shard.leader };
  const figures = [shard.keys, shard.bytes, shard.lag].map((n) => n ?? '-');
  return [shard.id, leader, shard.replicas.join(' '), ...figures];
}

async function look() {
  const words = document.getElementById('health');
  try {
    const [health, members, status] = await Promise.all([ask('health'), ask('v1/members'), ask('v1/status')]);
    const well = health.status === 'ok';
    words.textContent = `Node ${health.node} is ${well ? 'well' : `not well: ${health.reason}`}.`;
    words.className = well ? '' : 'bad';
    const nodes = members.members.map((node) => nodeRow(node, status.disks));
    show('nodes', ['Node', 'State', 'Disk', 'HTTP', 'Clients'], nodes);
    show('shards', ['Shard', 'Leader', 'Replicas', 'Keys', 'Bytes', 'Lag'], status.shards.map(shardRow));
  } catch {
    words.textContent = 'The node does not answer.';
    words.className = 'bad';
    show('nodes', [], []);
    show('shards', [], []);
  }
}

async function go() {
  if (!document.hidden) {
    await look();
  }
  setTimeout(go, pause_ms);
}

go();
