/* browser.js CHROMIUM URL PID [DIRECTORY] - open the pages of a node and use them as a person would: look at the cluster,
 * go on to /docs, put a key with "Try it out" and get it again, and find the description of that in /redoc. Nothing may
 * go to another host, and the console has to stay empty. Pictures of the pages go to the directory, if one is named.
 * PID is of another node, which is frozen at the end. */
'use strict';
const { chromium } = require('playwright-core');

const [, , executablePath, base, other, directory] = process.argv;
const complaints = [];

function expect(holds, words) {
  if (!holds) {
    throw new Error(words);
  }
}

function watch(page) {
  page.on('console', (message) => complaints.push(`console: ${message.text()}`));
  page.on('pageerror', (error) => complaints.push(`error: ${error.message}`));
  page.on('requestfailed', (request) => {
    if (request.failure().errorText !== 'net::ERR_ABORTED') { // which is: the page was left meanwhile
      complaints.push(`failed: ${request.url()}`);
    }
  });
  page.on('request', (request) => {
    if (!request.url().replace(/^blob:/, '').startsWith(`${base}/`) && !request.url().startsWith('data:')) {
      complaints.push(`went elsewhere: ${request.url()}`);
    }
  });
}

async function picture(page, name, fullPage = false) {
  if (directory) {
    await page.screenshot({ path: `${directory}/${name}.png`, fullPage });
  }
}

/* Open an operation, fill in its form, send it; what it shows of the answer. */
async function tryOut(page, id, fields, body) {
  const operation = page.locator(`#operations-${id}`);
  await operation.locator('.opblock-summary-control').click();
  await operation.locator('.try-out__btn').click();
  for (const [name, value] of Object.entries(fields)) {
    await operation.locator(`tr[data-param-name="${name}"] input`).fill(value);
  }
  if (body) {
    await operation.locator('textarea.body-param__text').fill(body);
  }
  await operation.locator('button.execute').click();
  const answer = operation.locator('.live-responses-table');
  return {
    status: await answer.locator('.response-col_status').last().innerText(),
    body: JSON.parse(await answer.locator('.response-col_description .highlight-code pre').first().innerText()),
  };
}

async function useDocs(page) {
  await page.goto(`${base}/`);
  await page.locator('#shards td').first().waitFor();
  await picture(page, 'ui');
  await page.locator('a[href=docs]').click();
  await page.locator('.title', { hasText: 'dkv' }).waitFor();
  const put = await tryOut(page, 'Keys-putKv', { key: 'from a/browser' }, '{"value": "typed by hand"}');
  expect(put.status.startsWith('200') && put.body.status === 'ok', `the put: ${JSON.stringify(put)}`);
  const got = await tryOut(page, 'Keys-getKv', { key: 'from a/browser' });
  expect(got.status.startsWith('200') && got.body.value === 'typed by hand', `the get: ${JSON.stringify(got)}`);
  await tryOut(page, 'Keys-putEntry', { key: 'example' });
  const stored = await (await fetch(`${base}/v1/kv/example?raw`)).text();
  expect(stored === 'hello world', `a put of bytes as it is offered stores '${stored}'`);
  await picture(page, 'docs', true);
}

/* A node that is frozen takes requests, and answers none. */
async function useFrozen(page) {
  await page.goto(`${base}/`);
  await page.locator('#shards td').first().waitFor();
  await page.route('**/health', () => {});
  await page.locator('#health', { hasText: 'does not answer' }).waitFor();
  expect(await page.locator('td').count() === 0, 'the tables of a node that does not answer are still shown');
  await page.unroute('**/health');
  await page.locator('#shards td').first().waitFor();
}

async function useRedoc(page) {
  await page.goto(`${base}/redoc`);
  await page.locator('h1', { hasText: 'dkv' }).waitFor();
  await page.locator('input[placeholder="Search..."]').fill('store');
  await page.locator('[role=search] li', { hasText: '/kv/{key}' }).first().click();
  await page.locator('h2', { hasText: 'Store a value' }).first().waitFor();
  await picture(page, 'redoc');
}

/* Its console is not watched: /health is 503 while the shards of that node get new leaders. */
async function useSilent(page) {
  await page.goto(`${base}/`);
  await page.locator('#nodes td', { hasText: /^up$/ }).nth(2).waitFor();
  process.kill(Number(other), 'SIGSTOP');
  await page.locator('#nodes td.bad', { hasText: 'silent' }).waitFor();
}

(async () => {
  const browser = await chromium.launch({ executablePath });
  try {
    for (const use of [useDocs, useRedoc, useFrozen, useSilent]) {
      const page = await browser.newPage({ viewport: { width: 1280, height: 1000 } });
      page.setDefaultTimeout(60000);
      if (use !== useSilent) {
        watch(page);
      }
      await use(page);
      await page.close();
    }
  } finally {
    await browser.close();
  }
  expect(complaints.length === 0, complaints.join('\n'));
})().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
