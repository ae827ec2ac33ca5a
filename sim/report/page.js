// The page around the diagram: the result of the run, the chosen item, events and blocks.
(() => {
  const data = JSON.parse(document.getElementById('data').textContent), result = data.result;
  const at = id => document.getElementById(id);
  const messages = makeMessages(data, JSON.parse(at('messages').textContent), at('fields').textContent);
  const ROWS_SHOWN = 1000, BLOCKS_SHOWN = 300, NEAR_US = 2e6, NEAR_ROWS = 8;

  // Makes an element without parsing HTML, so that no text of a run can become markup.
  function element(tag, attributes, ...inside) {
    const made = document.createElement(tag);
    for (const [name, value] of Object.entries(attributes || {})) {
      if (name.startsWith('on')) made.addEventListener(name.slice(2), value);
      else made.setAttribute(name, value);
    }
    made.append(...inside.filter(x => x != null));
    return made;
  }
  const put = (where, ...inside) => at(where).replaceChildren(...inside);
  const count = (n, one, more) => `${n.toLocaleString('en')} ${n === 1 ? one : more || one + 's'}`;
  const said = us => us >= 1e6 ? `${(us / 1e6).toFixed(6)} s` : us >= 1000 ? `${(us / 1000).toFixed(3)} ms` : `${us} us`;
  const time = us => us < 1e6 ? `${(us / 1000).toFixed(1)} ms` : `${(us / 1e6).toFixed(3)} s`;
  const hostName = h => data.hosts[h] ?? '';

  // What failed -----------------------------------------------------------------------------------------------------------

  const failed = result.expectations.filter(e => !e.ok);
  const failures = result.violations.map(v => ({ at: v.at_ms * 1000, name: v.checker, host: v.host || '', words: v.message, when: `at ${v.at_ms / 1000} s` }))
    .concat(failed.map(e => ({ at: (e.at_ms ?? data.end_ms) * 1000, name: `expectation ${e.index + 1}`, host: '', words: e.message || '',
      when: e.at_ms == null ? 'detected at the end' : `at ${e.at_ms / 1000} s` })));
  // The reason repeats the messages of violations and expectations. Only its other lines are shown.
  const rest = (result.reason || '').split('\n').filter(line => line.trim() && !failures.some(f => f.words && line.includes(f.words)));
  const buttons = failures.map((f, i) => element('button', { class: 'failure', onclick: () => choose({ kind: 'failure', index: i }, true) },
    element('b', {}, f.name), ` ${f.when}${f.host ? ' on ' + f.host : ''}`, element('br'), f.words));

  function showFailures() {
    const more = result.stats.violations_not_shown, fine = result.expectations.length - failed.length;
    const box = [element('h3', {}, failures.length ? 'Failures' : result.verdict === 'pass' ? 'No failures' : `Verdict: ${result.verdict}`)];
    if (!failures.length && result.verdict === 'pass') box.push(element('p', { class: 'fine' }, 'No checker found a violation.'));
    box.push(...buttons);
    if (more) box.push(element('p', { class: 'soft' }, `and ${count(more, 'violation')} more`));
    box.push(...rest.map(line => element('p', {}, line)));
    if (result.expectations.length) box.push(element('p', { class: 'soft' }, `${fine} of ${result.expectations.length} expectations met.`));
    put('failures', ...box);
  }

  // The head --------------------------------------------------------------------------------------------------------------

  function showHead() {
    const verdicts = { pass: 'All checks passed.', fail: 'An invariant was violated.',
        stuck: 'The cluster did not finish its operations and repairs.',
      vacuous: 'The run did not test what the scenario describes.', aborted: 'The run was aborted by a failed assertion.' };
    const ops = Object.values(result.operations).reduce((s, x) => [s[0] + x.ok, s[1] + x.failed - x.refused, s[2] + x.refused], [0, 0, 0]);
    const { repairs, moves } = result.transfers, failovers = result.stats.events_seen.failover;
    const clients = data.hosts.filter(name => /^c\d/.test(name)).length, first = failures[0];
    const words = result.verdict !== 'fail' ? verdicts[result.verdict] || '' : result.violations.length ? verdicts.fail : 'An expectation was not met.';
    at('title').append(result.scenario, element('span', { class: `verdict ${result.verdict}` }, result.verdict));
    at('summary').append(`${words} ${count(data.data_servers, 'data server')}, ${count(clients, 'client')}, ${(result.virtual_ms / 1000).toFixed(1)} s of simulated time: `
      + `${count(data.faults.length, 'fault')}, ${count(result.evictions.length, 'eviction')}, ${count(repairs.copies, 'replica')} repaired`
      + (moves.copies ? `, ${moves.copies.toLocaleString('en')} moved` : '') + (failovers ? `, ${count(failovers, 'failover')}` : '')
      + (first ? `; the first failure is ${first.name} ${first.when}.` : '.'));
    for (const { kind, line, hosts, times, from_ms: from, to_ms: to, succeeded, failed } of (result.stats.faults ?? []).slice(0, 20)) {
      const when = times ? `${times > 1 ? `${times} times ` : ''}${to === undefined && times === 1 ? 'at' : 'from'} ${from / 1000} s` : 'never began';
      at('summary').append(element('br'), `Fault ${kind} (line ${line}): ${[...hosts, when].join(', ')}${to === undefined ? '' : ` to ${to / 1000} s`}`
        + (failed ? `; ${failed} of ${failed + succeeded} operations failed.` : '.'));
    }
    for (const words of Object.values(result.unchecked ?? {})) at('summary').append(element('br'), `Unchecked: ${words}.`);
    at('description').append(data.description, element('br'), `Seed ${result.seed}, trace hash ${result.trace_hash}.`);
    const cards = [[result.messages.toLocaleString('en'), 'messages'], [result.events.toLocaleString('en'), 'events'],
      [ops[0].toLocaleString('en'), 'operations succeeded'], [ops[1].toLocaleString('en'), 'failed'],
      ...(ops[2] ? [[ops[2].toLocaleString('en'), 'correctly refused']] : []), [time(result.stats.under_replicated.longest_ms * 1000), 'longest under-replication'],
      ...(result.stats.unrepaired ? [[`${result.stats.unrepaired.intact} of ${result.stats.unrepaired.wanted}`, `${result.stats.unrepaired.of} left of the worst block`]] : [])];
    put('cards', ...cards.map(([a, b]) => element('div', { class: 'card' }, element('b', {}, String(a)), element('span', {}, b))));
  }

  // How long the clients waited, and why operations failed.
  function showTimes() {
    const rows = Object.entries(result.operations).filter(([, x]) => x.ok + x.failed).map(([kind, x]) => {
      const causes = Object.entries(x.statuses).filter(([status]) => status !== 'OK').map(([status, n]) => `${n.toLocaleString('en')} ${status}`);
      if (x.unanswered) causes.push(`${x.unanswered.toLocaleString('en')} never answered`);
      return element('tr', {}, element('td', {}, kind), ...[...[x.ok, x.refused, x.failed - x.refused].map(n => n.toLocaleString('en')), time(x.p50_us), time(x.p99_us), time(x.longest_us)].map(v => element('td', { class: 'number' }, v)), element('td', {}, causes.join(', ')));
    });
    put('times', ...rows);
  }

  // What is chosen ----------------------------------------------------------------------------------------------------------

  // Lists the fields of a message as rows: {a: 1, b: {c: 2}, d: [{e: 3}]} gives [a, 1], [b], [c, 2], [d[0]], [e, 3]. A row without a value is the heading of those below it.
  function flat(value, name, rows) {
    const parts = [];
    for (const [key, part] of Object.entries(value)) {
      const whole = name ? `${name}.${key}` : key;
      if (Array.isArray(part) && part.length) part.forEach((item, i) => parts.push([`${whole}[${i}]`, item]));
      else if (part !== null && typeof part === 'object' && !Array.isArray(part)) parts.push([whole, part]);
      else rows.push([key, Array.isArray(part) ? 'none' : part === '' ? '""' : String(part)]);
    }
    parts.forEach(([whole, part]) => { rows.push([whole]); flat(part, whole, rows); });
    return rows;
  }
  const describe = {
    message: i => {
      const m = messages, kind = data.message_names[m.kind[i]] || 'unknown';
      return { title: `${kind}  ${hostName(m.from[i])} \u2192 ${hostName(m.to[i])}`, at: m.sent[i],
        rows: [['sent at', said(m.sent[i])], m.lost[i] ? ['lost', 'never delivered'] : ['latency', said(m.arrive[i] - m.sent[i])], ['size', `${m.bytes[i].toLocaleString('en')} bytes`]],
        fields: flat(JSON.parse(m.fields(i)), '', []), more: m.more[i] };
    },
    operation: i => {
      const [host, kind, path, asked, answered, status, words, refused] = data.operations[i];
      return { title: `${kind} by ${hostName(host)}`, at: asked * 1000, rows: [['path', path], ['issued at', said(asked * 1000)],
        ['status', refused ? `${status} (a correct refusal, not a failure)` : status], ...(answered == null ? [] : [['latency', said(Math.round((answered - asked) * 1000))]]), ...(words ? [['error', words]] : [])] };
    },
    fault: i => {
      const [index, kind, host, from, to] = data.faults[i];
      return { title: `fault: ${kind}`, at: from * 1000, rows: [['position in the scenario file', index], ['host', host < 0 ? 'not specific to one host' : hostName(host)], ['from', said(from * 1000)],
        ['until', to == null ? 'permanent' : said(to * 1000)]] };
    },
    ring: i => {
      const [ms, host, what] = data.ring[i], words = { evicted: 'removed from the cluster; its blocks are re-replicated', joined: 'an active member of the cluster',
        suspected: 'a heartbeat was missed', fenced: 'it rejects writes because its heartbeats are not acknowledged' };
      return { title: `${hostName(host)} ${what}`, at: ms * 1000, rows: [['at', said(ms * 1000)], ['meaning', words[what]]] };
    },
    leader: i => {
      const { host, from_ms, to_ms } = result.leaders[i];
      return { title: `leader: ${host}`, at: from_ms * 1000, rows: [['from', said(from_ms * 1000)], ['until', to_ms == null ? 'the end of the run' : said(to_ms * 1000)]] };
    },
    journal: i => {
      const [ms, host, verb, status] = data.journal[i];
      return { title: `journal ${verb} by ${hostName(host)}`, at: ms * 1000, rows: [['completed at', said(Math.round(ms * 1000))], ['status', status]] };
    },
    sample: i => {
      const [ms, active, lost, , , whole, coded, ...by] = data.samples[i];
      return { title: 'replicas of all blocks', at: ms * 1000, rows: [['sampled at', said(ms * 1000)], ['active servers', active],
        ...by.map((n, k) => [`${k > data.replication ? 'more than ' + data.replication : k} intact ${k === 1 ? 'replica' : 'replicas'} on active servers`, count(n, 'block')]),
        ...(coded ? [['coded, with all shards', count(whole, 'block')], ['coded, with shards missing', count(coded - whole, 'block')]] : []),
        ['not readable from running servers', count(lost, 'block')]] };
    },
    host: i => ({ title: hostName(i) + (data.sites.length ? ` in site-${data.sites[i]}` : ''), rows: data.spans.filter(s => s[0] === i).map(([, a, b, state]) => [state, `${said(Math.round(a * 1000))} to ${said(Math.round(b * 1000))}`]) }),
    block: i => {
      const [path, index, generation, ...changes] = data.blocks[i];
      return { title: `block ${index} of ${path || 'a file'}`, rows: [['generation', generation], ...changes.map(([ms, n, hosts, anywhere, , coded]) => [said(Math.round(ms * 1000)),
        n < 0 ? 'removed' : anywhere === 0 ? (coded ? 'too few shards' : 'no replica')
          : (coded ? 'shards: ' : '') + (hosts.map(hostName).join(', ') || 'not on any active server')])] };
    },
    failure: i => ({ title: failures[i].name, at: failures[i].at, rows: [], near: failures[i] })
  };
  const table = rows => element('table', {}, element('tbody', {}, ...rows.map(([a, b]) => b === undefined ? element('tr', {}, element('th', { scope: 'rowgroup', colspan: 2 }, a))
    : element('tr', {}, element('th', { scope: 'row' }, String(a)), element('td', {}, String(b))))));

  // The workload's path that a message names first, or null. A path that could be an English word counts only where messages put a name.
  function pathIn(words) {
    let found = null, first = Infinity;
    for (const path of new Set(data.operations.map(o => o[2]).filter(Boolean))) {
      if (!words.includes(path)) continue;
      const start = /^[a-z]+$/i.test(path) ? '(?<=^|[:,] |")' : '(?<=^|[ "])';
      const at = words.search(new RegExp(`${start}${path.replace(/[^\w]/g, '\\$&')}(?=$|[ /:,;"]|[.](?: |$))`));
      if (at >= 0 && (at < first || (at === first && path.length > found.length))) [found, first] = [path, at];
    }
    return found;
  }
  function before(failure) {
    const path = pathIn(failure.words), earlier = data.rows.filter(row => row[0] * 1000 <= failure.at);
    const last = wanted => earlier.filter(wanted).slice(-NEAR_ROWS);
    const shown = new Set(path === null ? last(row => row[0] * 1000 > failure.at - NEAR_US)
      : [...last(row => row[1] in result.operations && row[3].startsWith(`${path} `)), ...last(row => row[1] === 'fault' || row[1] === 'evicted')]);
    const near = earlier.filter(row => shown.has(row)).reverse();
    const title = path !== null ? `Preceding operations on ${path}, faults and evictions, most recent first:`
      : near.length ? 'Preceding events, most recent first:' : 'No events in the preceding two seconds.';
    return [element('p', { class: 'soft' }, title), table(near.map(row => [said(Math.round(row[0] * 1000)), `${row[1]} ${row[2]} ${row[3]}`]))];
  }
  function showChosen(item) {
    buttons.forEach((b, i) => b.classList.toggle('chosen', item?.kind === 'failure' && item.index === i));
    if (!item) {
      put('chosen', element('h3', {}, 'Nothing selected'), element('p', { class: 'soft' }, 'Click a message, an operation, a fault or any other mark in the diagram.'));
      return;
    }
    if (item.kind === 'failure') buttons[item.index].scrollIntoView({ block: 'nearest' });
    const it = describe[item.kind](item.index), inside = [element('h3', {}, it.title), table(it.rows)];
    if (item.here > 1) inside.push(element('p', { class: 'soft' }, `${item.place} of ${item.here} messages at this point; click again to select the next one.`));
    if (it.near !== undefined) inside.push(...before(it.near));
    if (it.fields) inside.push(element('h3', { style: 'margin-top: 10px' }, 'Fields'), table(it.fields));
    if (it.more) inside.push(element('p', { class: 'soft', id: 'more' }, `and ${it.more} more; the report includes only the first ${it.fields.filter(row => row.length === 2).length}`));
    put('chosen', ...inside);
  }
  function choose(item, jump) {
    showChosen(item);
    diagram.choose(item);
    if (item && jump) diagram.reveal(item, describe[item.kind](item.index).at);
  }

  // Events, blocks ----------------------------------------------------------------------------------------------------------

  const pressed = act => ({ tabindex: 0, onclick: act, onkeydown: e => { if (e.key === 'Enter' || e.key === ' ') { e.preventDefault(); act(); } } });
  function goTo(ms, line) {
    document.querySelectorAll('tr.now').forEach(r => r.classList.remove('now'));
    line.classList.add('now');
    diagram.reveal(null, ms * 1000);
  }
  function showRows() {
    const words = at('find').value.toLowerCase(), kind = at('kind').value;
    const hit = data.rows.filter(w => (!kind || w[1] === kind) && (!words || w.join(' ').toLowerCase().includes(words)));
    put('rows', ...hit.slice(0, ROWS_SHOWN).map(w => {
      const line = element('tr', { class: /evicted|crashed|block_bad|fenced/.test(w[1] + w[3]) ? 'bad' : w[1] === 'fault' ? 'fault' : '', ...pressed(() => goTo(w[0], line)) },
        element('td', { class: 'number' }, w[0].toFixed(3)), element('td', {}, w[1]), element('td', {}, w[2]), element('td', {}, w[3]));
      return line;
    }));
    put('count', `${hit.length} of ${count(data.rows.length, 'event')}` + (hit.length > ROWS_SHOWN ? `, the first ${ROWS_SHOWN} shown` : '') + (data.rows_more ? `; ${data.rows_more} earlier ones were omitted` : ''));
  }

  const blocks = data.blocks.map(([path, index, , ...changes], i) => {
    let fewest = Infinity, shown = '', lack = 0;
    changes.forEach(([ms, n, , , wanted, coded], k) => {
      if (n < 0) return;
      const until = k + 1 < changes.length ? changes[k + 1][0] : data.end_ms;
      const worth = coded ? Math.max(0, n - 3) : n; // four shards are as safe as one replica
      if (worth < fewest) [fewest, shown] = [worth, coded ? count(n, 'shard') : n];
      if (n < wanted) lack += until - ms;
    });
    const last = changes.at(-1);
    return { i, path, index, fewest: fewest === Infinity ? '' : fewest, shown, lack, end: !last || last[1] < 0 ? 'removed' : last[2].map(hostName).join(', ') || 'no active server' };
  }).sort((a, b) => a.fewest - b.fewest || b.lack - a.lack);
  function showBlocks() {
    const words = at('find-block').value.toLowerCase(), hit = blocks.filter(b => !words || b.path.toLowerCase().includes(words));
    put('blocks', ...hit.slice(0, BLOCKS_SHOWN).map(b => element('tr', pressed(() => choose({ kind: 'block', index: b.i }, true)),
      element('td', {}, b.path), ...[b.index, b.shown, Math.round(b.lack)].map(x => element('td', { class: 'number' }, String(x))), element('td', {}, b.end))));
    put('block-count', `${hit.length} of ${count(blocks.length, 'block')}, fewest replicas first` + (hit.length > BLOCKS_SHOWN ? `, ${BLOCKS_SHOWN} shown` : '')
      + (data.blocks_more ? `; ${data.blocks_more} more are not listed` : '') + '. Select one to show it in the diagram.');
  }

  // Legend ------------------------------------------------------------------------------------------------------------------

  function showLegend() {
    const sums = messages.sums();
    put('groups', element('span', { class: 'soft' }, 'Messages:'), ...MESSAGE_GROUPS.map((name, g) => sums[g] === 0 ? null : element('button', { 'aria-pressed': 'true', onclick: e => {
      const on = e.currentTarget.getAttribute('aria-pressed') !== 'true';
      e.currentTarget.setAttribute('aria-pressed', on);
      diagram.show(g, on);
    } }, element('span', { class: 'swatch', style: `background: var(--g${g})` }), `${name} ${sums[g].toLocaleString('en')}`)).filter(Boolean));
    const key = (style, words) => element('span', {}, element('span', { class: 'swatch', style }), words);
    const line = (name, ...keys) => element('div', {}, element('b', {}, name), ...keys);
    put('legend',
      line('hosts', key('background: var(--good-soft)', 'up'), key('background: var(--warn-soft)', 'paused'), key('background: var(--bad-soft)', 'down'),
        key('border-color: var(--bad); border-style: dashed', 'not a member'),
        element('span', {}, '\u2715 evicted  + joined  \u25c7 suspected or rejecting writes  \u25b2 fault')),
      line('operations', key('background: var(--g1)', 'write'), key('background: var(--g2)', 'read'), key('background: var(--g6)', 'other'), key('background: var(--idle)', 'correctly refused, such as NOT_FOUND for a missing file'),
        key('border-color: var(--warn)', 'failed'), key('background: var(--bad)', 'never answered')),
      ...(result.leaders.length ? [line('metadata', key('background: var(--accent)', 'leader'), key('background: var(--bad-soft)', 'no leader'), key('background: var(--g1)', 'journal append'),
        key('background: var(--g3)', 'claim'), key('background: var(--g0)', 'heartbeat or other operation'), key('background: var(--bad)', 'rejected or timed out'))] : []),
      line('blocks', key('background: var(--good)', 'fully replicated'), key('background: var(--g2)', 'coded, with all shards'), key('background: var(--warn)', 'under-replicated'), key('background: var(--bad)', 'not readable from running servers'), key('background: var(--g3)', 'over-replicated')),
      line('messages', element('span', {}, 'lines run from sender to receiver and end in a dot; lost messages are dashed red with a cross; when zoomed out, darker cells mean more messages')));
  }

  // Says how many operations, faults and changes of the ring are missing in the diagram. Only the last ones of each kind are kept.
  function showLeftOut() {
    const kinds = [[data.operations_more, data.operations, 'operation'], [data.faults_more, data.faults, 'fault'], [data.ring_more, data.ring, 'membership change'],
      [data.journal_more, data.journal, 'journal operation']];
    const words = kinds.filter(k => k[0]).map(([more, kept, one, many]) => `${count(more, one, many)} before the last ${kept.length.toLocaleString('en')}`);
    at('left-out').hidden = !words.length;
    put('left-out', words.length ? `Not shown: ${words.join('; ')}.` : '');
  }

  const diagram = makeDiagram({ data, messages, failures, canvas: at('lanes'), overview: at('overview'), tip: at('tip'),
    chose: item => choose(item, item?.kind === 'failure'),
    title: item => describe[item.kind](item.index).title + (item.kind === 'failure' ? ': click for details' : ''),
    counted: (here, all, how) => put('message-count', `${here.toLocaleString('en')} of ${count(all, 'message')} in view${how}` + (data.messages_more ? `; ${data.messages_more.toLocaleString('en')} earlier ones were omitted` : '')) });
  showFailures(); showHead(); showTimes(); showLegend(); showLeftOut(); showRows(); showBlocks();
  [...new Set(data.rows.map(w => w[1]))].sort().forEach(kind => at('kind').append(element('option', {}, kind)));
  at('find').oninput = at('kind').onchange = showRows;
  at('find-block').oninput = showBlocks;
  at('find-message').oninput = e => diagram.filter(e.target.value);
  at('zoom-in').onclick = () => diagram.zoom(0.5);
  at('zoom-out').onclick = () => diagram.zoom(2);
  at('zoom-all').onclick = () => diagram.whole();
  choose(failures.length ? { kind: 'failure', index: 0 } : null, false);
  const follow = () => { const t = /#t=([\d.]+)/.exec(location.hash); if (t) diagram.reveal(null, t[1] * 1e6); };
  addEventListener('hashchange', follow);
  follow();
  window.dfsPage = { data, messages, failures, diagram, choose };
})();
