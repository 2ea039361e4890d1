/* api.js URL ROUTES [alone] - hold what a node does against what its /openapi.json says.
 *
 * Every operation is called as its examples say, and then so that each status comes that is described for it, but for
 * those that need a fault. Status, headers and body have to be as described; every example has to fit its schema; and
 * every route in the source file ROUTES has to be described. With "alone" the node has no quorum, and requests for data
 * have to be answered as described for that. Prints what is not so; exit 0 only if there is nothing. */
'use strict';
const fs = require('fs');
const Ajv = require('ajv/dist/2020');

const [, , base, routes, alone] = process.argv;
const methods = ['put', 'post', 'get', 'head', 'delete']; // in this order there is something to get and to delete
const faults = ['429', '501', '503', '504', '507', 'ring 413'];

/* How a call has to differ from the examples to get a status; some operations have their own way. */
const provoke = {
  304: { known: true },
  400: { query: '%zz' },
  404: { parameters: { key: 'no such key' } },
  409: { parameters: { key: 'text', cas: 77 } }, // it is no number, either
  412: { parameters: { 'If-Match': '"77-77"' } },
  413: { parameters: { key: 'k'.repeat(4097) } },
  422: { query: 'nonsense=1' },
  'txn 409': { body: { then: [{ op: 'incr', key: 'text' }] } },
  'txn 413': { body: { compare: Array(129).fill({ key: 'text', exists: true }) } },
};

let doc;
let ajv;
let findings = 0;

function finding(words) {
  console.log(words);
  findings++;
}

/* ---- the document ---- */

/* What a reference refers to; anything else is itself. */
function follow(node) {
  if (!node || !node.$ref) {
    return node;
  }
  return node.$ref.slice(2).split('/').reduce((at, name) => at[name], doc);
}

/* What is wrong with a value; nothing if it fits. */
function misfit(schema, value) {
  const fits = ajv.compile({ ...schema, components: doc.components });
  return fits(value) ? undefined : ajv.errorsText(fits.errors);
}

function checkExamples(node, where) {
  if (node === null || typeof node !== 'object') {
    return;
  }
  const wrong = node.schema && 'example' in node && misfit(node.schema, node.example);
  if (wrong) {
    finding(`${where}: the example does not fit: ${wrong}`);
  }
  for (const [name, child] of Object.entries(node)) {
    checkExamples(child, `${where}/${name}`);
  }
}

/* A route that ends in a slash takes a key behind it. */
function checkRoutes() {
  const found = [...fs.readFileSync(routes, 'utf8').matchAll(/\{"([A-Z]+)", "(\/[^"]*)"/g)];
  for (const [, method, route] of found) {
    const path = route === '/' || !route.endsWith('/') ? route : `${route}{key}`;
    if (!doc.paths[path] || !doc.paths[path][method.toLowerCase()]) {
      finding(`${method} ${path} is not described`);
    }
  }
  if (found.length === 0) {
    finding(`${routes} has no routes`);
  }
}

/* ---- calls ---- */

/* The operation as its examples say: each parameter that is required, and those that are given. */
function request(path, method, operation, given) {
  const init = { method: method.toUpperCase(), headers: {} };
  const query = given.query ? [given.query] : [];
  let target = path;
  for (const parameter of (operation.parameters || []).map(follow)) {
    const value = (given.parameters || {})[parameter.name] ?? (parameter.required ? parameter.example : undefined);
    if (value !== undefined && parameter.in === 'path') {
      target = target.replace(`{${parameter.name}}`, encodeURIComponent(value));
    } else if (value !== undefined && parameter.in === 'query') {
      query.push(`${parameter.name}=${encodeURIComponent(value)}`);
    } else if (value !== undefined) {
      init.headers[parameter.name] = value;
    }
  }
  if (operation.requestBody) {
    const [type, content] = Object.entries(follow(operation.requestBody).content)[0];
    init.headers['Content-Type'] = type;
    init.body = typeof content.example === 'string' ? content.example : JSON.stringify(given.body || content.example);
  }
  return [base + target + (query.length > 0 ? `?${query.join('&')}` : ''), init];
}

/* The text of an answer. A stream of events has no end: its first piece will do. */
async function read(answer) {
  if (!(answer.headers.get('Content-Type') || '').startsWith('text/event-stream')) {
    return answer.text();
  }
  const reader = answer.body.getReader();
  const piece = await reader.read();
  await reader.cancel();
  return new TextDecoder().decode(piece.value);
}

function checkHeaders(answer, described, where) {
  for (const [name, header] of Object.entries(described)) {
    const { schema, required } = follow(header);
    const text = answer.headers.get(name);
    const value = schema.type === 'integer' ? Number(text) : text;
    const wrong = text === null ? required && 'it is missing' : misfit(schema, value);
    if (wrong) {
      finding(`${where}: ${name}: ${wrong}`);
    }
  }
}

function checkBody(answer, text, described, where) {
  const type = (answer.headers.get('Content-Type') || '').split(';')[0];
  if (!described || !described[type]) {
    finding(`${where}: a body of the type '${type}' is not described`);
    return;
  }
  const wrong = misfit(described[type].schema, type === 'application/json' ? JSON.parse(text) : text);
  if (wrong) {
    finding(`${where}: the body does not fit: ${wrong}`);
  }
}

async function check(path, method, operation, statuses, given) {
  const [url, init] = request(path, method, operation, given);
  if (given.known) {
    init.headers['If-None-Match'] = (await fetch(url, init)).headers.get('ETag');
  }
  const answer = await fetch(url, init);
  const text = await read(answer);
  const where = `${init.method} ${url.slice(base.length, base.length + 80)}: ${answer.status} ${text.slice(0, 200)}`;
  const described = follow(operation.responses[answer.status]);
  if (!statuses.includes(String(answer.status))) {
    finding(`${where}: should have been ${statuses.join(' or ')}`);
  } else {
    checkHeaders(answer, described.headers || {}, where);
    if (method !== 'head' && answer.status !== 304) {
      checkBody(answer, text, described.content, where);
    }
  }
}

async function checkPath(path, item) {
  for (const method of methods.filter((name) => item[name])) {
    const id = item[method].operationId;
    /* Refusals come first, while what is to be deleted is there. */
    for (const status of Object.keys(item[method].responses).reverse()) {
      if (!faults.includes(status) && !faults.includes(`${id} ${status}`)) {
        await check(path, method, item[method], [status], provoke[`${id} ${status}`] || provoke[status] || {});
      }
    }
  }
}

/* A write that a leader has taken is in its log: what becomes of it is unknown. */
async function checkAlone(path, item) {
  for (const method of methods.filter((name) => item[name] && '503' in item[name].responses)) {
    const takesTime = (item[method].parameters || []).some((parameter) => follow(parameter).name === 'timeout');
    if (takesTime) {
      await check(path, method, item[method], ['503', '504'], { parameters: { timeout: '300ms' } });
    }
  }
}

(async () => {
  doc = await (await fetch(`${base}/openapi.json`)).json();
  ajv = new Ajv({ strict: false, allErrors: true, validateFormats: false });
  checkExamples(doc, '#');
  checkRoutes();
  if (!alone) {
    await fetch(`${base}/kv/text`, { method: 'PUT', body: 'no number' });
  }
  for (const [path, item] of Object.entries(doc.paths)) {
    await (alone ? checkAlone : checkPath)(path, item);
  }
  console.log(`${Object.keys(doc.paths).length} paths, ${findings} findings`);
  process.exit(findings === 0 ? 0 : 1); // else a connection that is left open would keep it for a minute
})();
