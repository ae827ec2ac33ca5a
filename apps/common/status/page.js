// Displays /status.json. The server judges the cluster; this file only formats. Strings enter the page as text nodes,
// and the content security policy rejects every API that would parse them as HTML.
"use strict";

const REFRESH_MS = 3000;
const TIMEOUT_MS = 8000;
const TEXTS_SHOWN = 6;
const COMMAND = new RegExp("(dfs (?:(?:node|host|control|cluster|meta|quota|config|ca|trash|snapshot) [a-z]+|" +
  "fsck|explain|rebalance|rm|join)(?: --[a-z-]+| acknowledged_checks| webhook| / hourly| [A-Z_]+\\b| \\d+[hd])*)");
const STATE_TONES = {ACTIVE: "good", SUSPECT: "warning", EVICTED: "critical"};

// Formatting

const count = number => number.toLocaleString("en-US");
const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;
const rounded = number => count(Number(number.toPrecision(number < 1 ? 2 : 3)));
const compare = new Intl.Collator("en", {numeric: true}).compare;

function size(bytes) {
  let unit = 0;
  for (; bytes >= 999.5; unit++) bytes /= 1000;
  return `${rounded(bytes)} ${["B", "KB", "MB", "GB", "TB", "PB", "EB"][unit]}`;
}

function duration(seconds) {
  const [length, unit] = [[86400, "days"], [3600, "h"], [60, "min"]].find(([each]) => seconds >= 2 * each) ?? [1, "s"];
  return `${Math.max(0, Math.round(seconds / length))} ${unit}`;
}

function groups(items, key) {
  const found = new Map(items.map(item => [item[key], []]));
  for (const item of items) found.get(item[key]).push(item);
  return [...found];
}

// Elements

const byId = id => document.getElementById(id);

// el("p.muted", ...). Children may be nested in arrays; empty ones are skipped.
function el(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElement(tag || "div");
  element.classList.add(...classes);
  element.append(...children.flat(Infinity).filter(Boolean));
  return element;
}

function svg(tag, attributes) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}

const badge = (tone, text) => el(`span.badge.${tone}`, text);
const pair = (left, right) => el(".pair", el("span", left), el("span", right));
const card = (title, ...children) => el(".card", el("h3", title), children);
const heading = (title, remark) => el("h2", title, " ", el("small", remark));
const figure = (value, remark) => el("p.figure", value, " ", el("small", remark));
const key = (tone, text) => el(`span.key.${tone}`, text);
const row = (name, state, ...details) => el(".row", pair(name, state), details);
const muted = text => el("p.muted", text);
const withCommands = text => text.split(COMMAND).map((part, i) => i % 2 ? el("code", part) : part);
const version = server => server.version && [" ", el("small", `dfs ${server.version}`)];
const byName = list => [...list].sort((a, b) => compare(a.name, b.name));
const ownBytes = disk => disk.own_bytes + (disk.overhead_bytes ?? 0);
const otherBytes = disk => Math.max(0, disk.capacity_bytes - ownBytes(disk) - disk.free_bytes - disk.unwritable_bytes);

function bar(total, ...parts) {
  return el(".bar", parts.map(([tone, value]) => {
    const part = el(`span.${tone}`);
    part.style.width = `${total > 0 ? (100 * value / total).toFixed(1) : 0}%`;
    return part;
  }));
}

const diskBar = (disk, tone) => bar(disk.capacity_bytes, [tone, ownBytes(disk)], ["other", otherBytes(disk)]);

// Sections

function verdict({role, status, waiting}) {
  if (waiting?.overdue) return ["critical", role === "starting" ? "Still starting" : "No leader found"];
  if (role !== "leader") return ["neutral", role[0].toUpperCase() + role.slice(1)];
  if (status.checks.length === 0) return ["good", "Healthy"];
  const isCritical = status.checks.some(check => check.severity === "critical");
  return [isCritical ? "critical" : "warning", plural(status.problems.length, "problem")];
}

function summary({role, status, waiting}) {
  if (waiting) return `This metadata server has been waiting for ${duration(waiting.for_ms / 1000)}: ${waiting.text}.`;
  if (role === "leader") {
    if (status.checks.length > 0) return "";
    return status.health === "well" ? "All checks pass." : `All checks pass, but ${status.health}.`;
  }
  if (role !== "standby") return `This metadata server is ${role}, and does not know the state of the cluster.`;
  const leader = status.metadata?.find(server => server.leads && server.responding);
  if (!leader) return "This server sees no leader. If that lasts, check etcd and run dfs status.";
  return `The leader is ${leader.name || "the server"} at ${leader.address}, with ` +
    `${plural(leader.data_servers, "active data server")}. Only the leader knows the cluster's health and capacity: ` +
    "open this page on its host, or run dfs status.";
}

function mixedVersions(versions) {
  const list = counts => Object.entries(counts).map(([name, number]) => `${name} (${number})`).join(", ") || "none";
  return el(".check", badge("neutral", "Mixed versions"),
    el("p", ["metadata", "auth", "data"].map(role => `${role} ${list(versions[role])}`).join("; ")));
}

function health(data) {
  const [tone, title] = verdict(data);
  const {checks = [], problems = [], next = [], notes = [], versions} = data.status;
  const findings = data.agent_findings ?? [];
  return el(`.card.verdict.${tone}`, el("h1", title), el("p", summary(data)),
    findings.length > 0 && el(".check", badge(data.waiting ? tone : "neutral", "Control agent"),
      el("", findings.map(text => el("p", withCommands(text))))),
    groups(problems, "name").map(([name, found]) => el(".check", badge(found[0].severity, name), el("",
      found.map(check => check.text).sort(compare).slice(0, TEXTS_SHOWN).map(text => el("p", text)),
      found.length > TEXTS_SHOWN && el("p", `and ${found.length - TEXTS_SHOWN} more`),
      found[0].checks && muted(found[0].checks.join(", ")),
      el("p.remedy", el("b", "Remedy: "), withCommands(found[0].remedy))))),
    next.length > 0 && el(".check", badge(data.status.next_is_warning ? "warning" : "neutral", "Next failure"),
      el("", next.map(text => el(data.status.next_is_warning ? "p.risk" : "p", text)))),
    notes.filter(note => !checks.some(check => check.text.includes(note)))
      .map(note => el(".check", badge("neutral", "Note"), el("p.note", withCommands(note)))),
    versions?.mixed && mixedVersions(versions));
}

function figures({status, metrics, now_ms}) {
  const {room, repair, rebalance, domains} = status;
  const left = seconds => seconds ? `about ${duration(seconds)}` : "no estimate";
  const tone = status.checks.find(check => check.name.startsWith("CLUSTER_"))?.severity ?? "s0";
  const isCounting = status.under === null;
  const [margin, idle] = isCounting ? ["Counting replicas", "Counting replicas"] :
    [status.losses_survivable > 0 ? `Survives ${plural(status.losses_survivable, "failure")}` : "No margin", "Idle"];
  return el(".grid",
    card("Capacity", figure(size(room.usable_bytes), "left for files"), diskBar(room, tone),
      pair(key(tone, "Replicas"), `${size(ownBytes(room))} of ${size(room.capacity_bytes)}`),
      pair(key("other", "Other use"), size(otherBytes(room)))),
    card("Files", figure(count(metrics.dfs_meta_files_current)),
      pair("Trash", `${size(metrics.dfs_meta_trash_bytes)}, ${plural(metrics.dfs_meta_files_in_trash, "version")}`),
      pair("Snapshots", status.snapshots?.count ?
        `${count(status.snapshots.count)}, newest ${duration((now_ms - status.snapshots.newest_ms) / 1000)} ago` :
        "none"),
      pair("Uploads in progress", count(metrics.dfs_meta_uploads_open)),
      pair("Last backup", status.last_backup_ms ? `${duration((now_ms - status.last_backup_ms) / 1000)} ago` : "none")),
    card("Data redundancy", figure(margin, status.nodes.MAINTENANCE > 0 && "if stopped servers return"),
      pair("Hosts safe to stop, one at a time", `${status.hosts_stoppable.length} of ${status.hosts.length}`),
      domains && pair("Host losses without data loss", `${domains.host_losses_survivable} of ${domains.hosts}`),
      domains?.zones > 1 &&
        pair("Zone losses without data loss", `${domains.zone_losses_survivable} of ${domains.zones}`),
      pair("Blocks down to one replica", isCounting ? "not known yet" : count(status.one_copy))),
    card("Repair", status.under > 0 ? figure(plural(status.under, "block"), "to repair") : figure(idle),
      status.under > 0 && pair("Time left", left(metrics.dfs_meta_repair_left_seconds)),
      pair("Recent rate", `${size(repair.bytes_per_s)}/s`),
      pair("Rebalance", rebalance.runs ?
        `${size(rebalance.left_bytes)} left, ${left(metrics.dfs_meta_rebalance_left_seconds)}` : "not running")));
}

// The legend shows the newest values, or those under the pointer.
function chart(title, history, format, labels) {
  const ages = history.age_s;
  const series = Object.keys(labels).map(name => history[name]);
  const peak = Math.max(0, ...series.flat());
  const span = Math.max(1, ages[0] - ages.at(-1));
  const x = index => 100 - 100 * (ages[index] - ages.at(-1)) / span;
  const line = points => points.map((value, i) => value === null ? "" :
    `${i > 0 && points[i - 1] !== null ? "L" : "M"}${x(i)} ${100 - 100 * value / (peak || 1)}h0`).join("");
  const plot = svg("svg", {viewBox: "0 -5 100 110", preserveAspectRatio: "none", role: "img", "aria-label": title});
  const cursor = svg("path", {class: "cursor"});
  const legend = el(".legend");
  const select = index => {
    const isNewest = index === ages.length - 1;
    cursor.setAttribute("d", isNewest ? "" : `M${x(index)} 0v100`);
    legend.replaceChildren(
      pair(muted(`${duration(ages[0])} ago`), muted(isNewest ? "now" : `values ${duration(ages[index])} ago`)),
      ...Object.values(labels).map((label, i) =>
        pair(key(`s${i}`, label), series[i][index] === null ? "\u2013" : format(series[i][index]))));
  };
  plot.append(svg("path", {class: "rule", d: "M0 0h100M0 50h100M0 100h100"}), cursor,
    ...series.map((points, i) => svg("path", {class: `s${i}`, d: line(points)})).reverse());
  plot.onpointermove = event => {
    const box = plot.getBoundingClientRect();
    const distances = ages.map((_, i) => Math.abs(x(i) - 100 * (event.clientX - box.left) / box.width));
    select(distances.indexOf(Math.min(...distances)));
  };
  plot.onpointerleave = () => select(ages.length - 1);
  select(ages.length - 1);
  return el(".card", el(".pair", el("h3", title), muted(`peak ${format(peak)}`)), plot, legend);
}

function charts({history}) {
  if (history.age_s.length === 0) return el(".card", muted("Charts appear ten seconds after the server starts."));
  return el(".grid",
    chart("Throughput", history, value => `${size(value)}/s`, {written_bytes_per_s: "Written",
      granted_bytes_per_s: "Opened for reading", copied_bytes_per_s: "Repair and rebalance"}),
    chart("Operations", history, value => `${rounded(value)}/s`,
      {uploads_per_s: "Uploads", reads_per_s: "Reads", changes_per_s: "Renames and deletions"}),
    chart("Mean journal latency", history, value => `${rounded(value)} ms`,
      {upload_ms: "Uploads", read_ms: "Reads", change_ms: "Other changes"}));
}

function dataServer(server, checks, now_ms) {
  const check = server.state === "ACTIVE" && checks.find(each => each.node === server.node);
  const state = check ?
    check.name.replace("SERVER_DISK", "DISK_FAILED").replace("SERVER_", "").replaceAll("_", " ") : server.state;
  const hasDisk = server.state !== "EVICTED" && server.capacity_bytes > 0;
  return row([el("b", server.name || server.node.slice(0, 8)), " ", el("small", server.address), version(server)],
    badge(check ? check.severity : STATE_TONES[state] ?? "neutral", state.toLowerCase()),
    server.path && muted([server.path, server.device].filter(Boolean).join(", ")),
    server.gone_ms > 0 && muted(`Down for ${duration((now_ms - server.gone_ms) / 1000)}`),
    hasDisk && [diskBar(server, check ? check.severity : "s0"),
      pair(muted(`${size(ownBytes(server))}, ${plural(server.blocks, "block")}`),
        muted(`${size(server.free_bytes)} free`))]);
}

function servers({servers: all, status, now_ms}) {
  const sorted = [...all].sort((a, b) => compare(a.zone, b.zone) || compare(a.host, b.host) || compare(a.name, b.name));
  const states = Object.entries(status.nodes).filter(([, number]) => number > 0);
  return [heading("Data servers", states.map(([state, number]) => `${number} ${state.toLowerCase()}`).join(", ")),
    all.length === 0 && el(".card", muted("None yet. Add one with dfs join.")),
    el(".grid", groups(sorted, "zone").map(([zone, inZone]) => card(zone ? `Zone ${zone}` : "No zone",
      el(".hosts", groups(inZone, "host").map(([host, onHost]) =>
        el(".host", el("h4", host), onHost.map(server => dataServer(server, status.checks, now_ms))))))))];
}

function metadataDisk(disk) {
  if (!disk) return null;
  const tone = {nearly_full: "warning", full: "critical", failing: "critical", hanging: "critical"}[disk.state];
  return pair(muted(`Disk: ${size(disk.free_bytes)} of ${size(disk.capacity_bytes)} free`),
    tone && badge(tone, disk.state.replace("_", " ")));
}

function standbyRole(server) {
  if (server.in_sync === undefined) return "standby";
  return server.in_sync ? "in sync" : "spare";
}

function metadataServer(server) {
  const name = [el("b", server.name), " ", el(server.name ? "small" : "b", server.address), version(server)];
  if (!server.responding)
    return row(name, badge("critical", "down"), muted(`Not responding for ${duration(server.silent_ms / 1000)}`));
  return row(name, server.leads ? badge("good", "leader") : badge("neutral", standbyRole(server)),
    server.fetching ? muted("Fetching the metadata from the leader") :
      !server.leads && server.behind > 0 && muted(`${plural(server.behind, "journal write")} behind`),
    metadataDisk(server.disk));
}

function service(server) {
  const {name, role, failure} = server;
  const tone = role === "leader" || role === "primary" ? "good" : "neutral";
  return row([el("b", name), version(server)], failure ? badge("critical", "unavailable") : badge(tone, role),
    muted(failure));
}

function control(data) {
  const {name, role, status} = data;
  const {metadata, journal, etcd, auth, control_hosts: hosts} = status;
  const label = host => host.name + (host.witness ? " (witness)" : "") + (host.joining ? " (joining)" : "");
  if (!metadata && role !== "leader") return null;
  return [heading("Control servers", hosts.map(label).join(", ")), el(".grid",
    card("Metadata", metadata ? byName(metadata).map(metadataServer) :
      row([el("b", name || "This server"), version(data)], badge("good", "leader"), metadataDisk(status.metadata_disk),
        muted(withCommands("No standby. Add control hosts with dfs host token --control.")))),
    journal && card("etcd", byName(etcd).map(service), el(".row",
      journal.members > 0 && pair("Members responding",
        journal.members_present > 0 ? `${journal.members_present} of ${journal.members}` : "no majority"),
      pair("Journal", `${size(journal.bytes)} of ${size(journal.room_bytes)}`))),
    auth.length > 0 && card("Auth", auth.map(service)))];
}

function listing(rows, total, command, empty) {
  return el(".card", rows, total === 0 && muted(withCommands(empty)),
    total > rows.length && el(".row", muted(`${count(total - rows.length)} more; see ${command}`)));
}

function services({status: {services: shown, services_total: total}, now_ms}) {
  if (!shown?.length) return null;
  const tones = {ok: "good", failed: "critical", overdue: "critical", stopped: "neutral"};
  const when = ms => ms > now_ms ? `in ${duration((ms - now_ms) / 1000)}` : `${duration((now_ms - ms) / 1000)} ago`;
  const name = each => each.name ? el("b", each.name) : el("small", `${each.kind} (name hidden)`);
  const runs = each => `Last run ${when(each.reported_ms)}` + (each.due_ms ? `; next due ${when(each.due_ms)}` : "");
  return [heading("Backups, mirrors and gateways"), listing(shown.map(each =>
    row([name(each), " ", el("small", each.account), version(each)], badge(tones[each.state], each.state),
      each.kind !== "gateway" && muted(runs(each)), each.error && muted(each.error))
  ), total, "dfs status --json", "")];
}

function quotas({quotas: shown, quotas_total: total, access}) {
  const use = (used, limit, format) => format(used) + (limit === null ? "" : ` of ${format(limit)}`);
  const name = quota => access !== "OK" ? el("small", `${quota.kind} (name hidden)`) :
    [el("b", (quota.kind === "directory" ? "/" : "") + quota.name), " ", el("small", quota.kind)];
  return [heading("Quotas", total > 1 && "fullest first"), listing(shown.map(quota =>
    row(name(quota), `${quota.percent}%`, bar(100, [quota.percent >= 90 ? "warning" : "s0", quota.percent]),
      pair(muted(use(quota.bytes, quota.bytes_max, size)), muted(`Files: ${use(quota.files, quota.files_max, count)}`)))
  ), total, "dfs quota list", "None. Set one with dfs quota set.")];
}

function clients({sessions, sessions_total: total, metrics}) {
  return [heading("Clients", `${plural(total, "session")}, ${plural(metrics.dfs_meta_clients, "connection")}`),
    listing(sessions.map(session => row(
      [el("b", session.host), " ", el("small", session.account || "(account hidden)")],
      badge("neutral", session.kind),
      muted(`${plural(session.open_files, "open file")}, ${count(session.locked_files)} locked; ` +
        `session ${session.id}, seen ${duration(session.silent_ms / 1000)} ago`))
    ), total, "dfs sessions", "No mount or program has used a file recently.")];
}

// Unchanged sections keep their nodes, so that a selection survives.
function render(data) {
  const sections = data.role === "leader" ? {health, figures, charts, servers, control, services, quotas, clients} :
    {health, control};
  for (const section of document.querySelectorAll("section")) {
    const content = sections[section.id]?.(data);
    const next = content && el("", content);
    if (!next) section.replaceChildren();
    else if (!next.isEqualNode(section.firstChild)) section.replaceChildren(next);
  }
  document.title = `${verdict(data)[1]} - dfs`;
  byId("where").textContent = `cluster ${data.cluster.slice(0, 8)}` + (data.name && `, served by ${data.name}`) +
    `, version ${data.version}`;
  byId("updated").textContent = `Updated at ${new Date(data.now_ms).toLocaleTimeString()}`;
}

// Requests. The token stays in this tab, and is sent only in a header.

let timer;
let newestRequest = 0;

function setToken(token, refusal = "") {
  sessionStorage.setItem("token", token);
  byId("access").textContent = token ? "Hide names" : "Show names";
  byId("refusal").textContent = refusal;
  byId("unlock").hidden = !refusal;
  byId("token").value = "";
}

async function refresh() {
  const request = ++newestRequest;
  const token = sessionStorage.getItem("token");
  clearTimeout(timer);
  const data = await fetch("status.json",
    {headers: token ? {Authorization: `Bearer ${token}`} : {}, signal: AbortSignal.timeout(TIMEOUT_MS)})
    .then(response => response.ok ? response.json() : null).catch(() => null);
  if (request !== newestRequest) return;
  timer = setTimeout(refresh, document.hidden ? 10 * REFRESH_MS : REFRESH_MS);
  byId("stale").hidden = data !== null;
  if (data === null) {
    byId("stale").textContent = "The metadata server is not responding, so this page is out of date. Retrying.";
    document.title = "No connection - dfs";
    return;
  }
  if (token && data.role === "leader" && data.access !== "OK")
    setToken("", data.access === "TOKEN_EXPIRED" ? "The token has expired." : `The token was rejected: ${data.access}`);
  render(data);
}

byId("access").onclick = () => {
  if (sessionStorage.getItem("token")) {
    setToken("");
    for (const id of ["health", "services", "quotas", "clients"]) byId(id).replaceChildren();
    refresh();
  } else {
    byId("unlock").hidden = !byId("unlock").hidden;
    byId("token").focus();
  }
};
byId("unlock").onsubmit = event => {
  const token = byId("token").value.replace(/\s/g, "");
  event.preventDefault();
  if (/^[\w.~-]{1,6000}$/.test(token)) setToken(token);
  else setToken("", "This is not a page token.");
  refresh();
};
document.onvisibilitychange = refresh;
setToken(sessionStorage.getItem("token") ?? "");
refresh();
