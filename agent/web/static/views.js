// The views of the page. A view is a list of panels. A panel has a path of the API, and a function that shows the answer.

import {bytes, command, duration, el, nodeLink, nodeLinks, replace, shortID, table, time} from "./dom.js";
import {badge, newGrid, states} from "./grid.js";
import {noNodes, tablePanel} from "./nodes.js";
import {tableLink} from "./query.js";
import {counted, describeEvent} from "./words.js";

const none = text => el("p", {class: "soft"}, text);
const loading = () => el("p", {class: "loading"}, "Loading…");

// panel returns a panel that shows the answer again whenever the answer has changed. show returns elements, or false to hide the panel.
function panel(title, path, show, size = "") {
	const body = el("div", {}, loading());
	let last = "";
	return {
		path: () => path,
		section: el("section", {class: size}, el("h2", {}, title), body),
		update(data) {
			const now = JSON.stringify(data);
			if (now !== last) replace(body, show(data));
			this.section.hidden = !body.hasChildNodes();
			last = now;
		},
	};
}

const fewNodes = 200; // a cluster up to this size has room for larger squares

// nodesPanel shows a square for each node.
function nodesPanel(page) {
	const grid = newGrid(page.open);
	const by = el("select", {id: "by"}, ["group", "tag", "switch"].map(name => el("option", {}, name)));
	by.value = localStorage.by ?? "group";
	by.onchange = () => {
		localStorage.by = by.value;
		page.refresh(by);
	};
	const counts = el("div", {class: "counts"}, loading());
	const firstStep = noNodes();
	const squares = el("div", {hidden: ""}, el("p", {class: "corner"}, el("label", {for: "by"}, "Rows by "), by), grid.elements);
	const countLink = (state, count) => el("a", {href: tableLink({state}), "data-key": state}, badge(state), " ", el("b", {}, count.toLocaleString()), " " + state);
	let last = "";
	return {
		path: () => "/v1/overview?by=" + by.value,
		section: el("section", {class: "wide"}, el("h2", {}, "Nodes"), counts, firstStep, squares),
		update(o) {
			const now = JSON.stringify(o.counts);
			if (now !== last) replace(counts, Object.values(states).filter(s => o.counts[s]).map(s => countLink(s, o.counts[s])));
			last = now;
			firstStep.hidden = o.total > 0;
			squares.hidden = o.total === 0;
			squares.classList.toggle("few", o.total <= fewNodes);
			grid.update(o.rows);
		},
	};
}

// worksWithoutQuorum reports whether the commands of a finding repair heads without a change of the cluster.
const worksWithoutQuorum = f => /^(no-quorum|head-)/.test(f.rule);

// capitalized begins a text with a capital, unless the first word may be a name, such as iPXE or sshd.
const capitalized = text => text.replace(/^(the|an?|no|all|another|nodes?|group|osimage|network|heads?|disks?) /, word => word[0].toUpperCase() + word.slice(1));

function findingCard(f) {
	const nodes = f.nodes?.length > 0 && [badge(f.state), " ", ...nodeLinks(f.nodes), ": " + f.state];
	const machines = (f.machines ?? []).join(", ");
	return el("div", {class: "card" + (worksWithoutQuorum(f) ? " heads" : "")},
		el("h3", {}, capitalized(f.problem)),
		el("p", {}, nodes, nodes && machines ? ` (${machines})` : machines, f.since && ` since ${time(f.since)}`),
		f.cause !== f.problem && el("p", {}, capitalized(f.cause)),
		f.evidence?.length > 0 && el("details", {}, el("summary", {"aria-label": "Observations: " + f.cause}, "Observations"), el("ul", {}, f.evidence.map(e => el("li", {}, e)))),
		(f.changes ?? []).map(c => el("p", {}, `Change ${c.id} by ${c.by} at ${time(c.time)}: ${c.objects.join(", ")}`)),
		(f.remedies ?? []).map(r => command(r.command, r.effect)));
}

// problemsPanel counts neither a normal boot nor the wait for a redeployment as a problem.
const problemsPanel = name => panel("Problems", "/v1/why" + (name ? "?names=" + encodeURIComponent(name) : ""), findings => {
	const waiting = findings.filter(f => f.rule === "old-version").map(f =>
		el("div", {class: "card notice"}, el("p", {}, nodeLinks(f.nodes), ": " + f.cause), f.remedies.map(r => command(r.command, r.effect))));
	const problems = findings.filter(f => f.rule !== "booting" && f.rule !== "old-version");
	if (problems.some(f => !name || f.nodes?.length > 0)) return [...problems.map(findingCard), ...waiting];
	return [none(name ? "This node has no problem." : "No node has a problem."), ...waiting];
}, "wide");

// wipesPanel shows what the next boot of a node, or of any node, erases.
function wipesPanel(name) {
	const wipes = panel("Pending wipes", "/v1/status", s => (s.armed ?? []).filter(a => !name || a.nodes.includes(name)).map(a =>
		el("div", {class: "card notice"}, "The next boot of ", name ?? nodeLinks(a.nodes), " erases ", el("b", {}, a.erases), ".")), "full");
	wipes.section.hidden = true;
	return wipes;
}

// rolloutsPanel shows who redeploys nodes at the moment.
function rolloutsPanel() {
	const rollouts = panel("Running rollouts", "/v1/status", s => s.rollouts &&
		table(["Nodes", "Done", "Failed", "User", "Since", "Version"], s.rollouts.map(r => [
			nodeLinks(r.nodes),
			[el("div", {class: "nowrap"}, `${r.done.toLocaleString()} of ${r.nodes.length.toLocaleString()}`), el("progress", {max: r.nodes.length, value: r.done, "aria-label": "Rollout of " + r.owner})],
			r.failed, `${r.owner} from ${r.from}` + (r.commands > 1 ? `, ${r.commands} commands` : ""), time(r.since), r.versions.map(shortID).join(", "),
		])), "full");
	rollouts.section.hidden = true;
	return rollouts;
}

const progressPanel = () => panel("Target versions", "/v1/overview", o => o.groups &&
	table(["Group", "Progress", "Booting", "Outdated", "Problems", "Other", "Target version"], o.groups.map(g => [
		g.group,
		[el("div", {class: "nowrap"}, `${g.current.toLocaleString()} of ${g.nodes.toLocaleString()}`), el("progress", {max: g.nodes, value: g.current, "aria-label": g.group})],
		g.booting, g.outdated, g.problems, g.nodes - g.current - g.booting - g.outdated - g.problems, g.wanted.map(shortID).join(", ") || "none",
	])), "full");

const changesPanel = (limit, size) => panel("Recent changes", "/v1/log?check_undo=true&limit=" + limit, entries =>
	entries.length === 0 ? none("There are no changes.") : table(["ID", "Time", "User", "Change", "Objects", "Command"], entries.map(e => [
		e.id, time(e.at), e.by, e.verb.replaceAll("-", " ") + (e.undone_by ? ` (reverted by ${e.undone_by})` : ""), e.objects.join(", "),
		e.undoable && command(`luna undo ${e.id}`),
	])), size);

// milestones are the stages that the boot view shows. order lists all stages of a boot.
const order = ["boot.address", "boot.mac_assigned", "boot.request", "install.request", "install.prescript", "install.setupbmc", "install.checkdisks", "install.found",
	"install.partscript", "install.download", "install.unpack", "install.setnet", "install.postscript", "install.handover", "install.success", "node.up"];
const milestones = {
	"boot.address": "Address", "boot.request": "Boot script", "install.request": "Installer", "install.download": "Image",
	"install.success": "System starts", "node.up": "Up",
};

const bootPanel = () => panel("Boot", "/v1/overview", o => {
	const reached = stage => Object.entries(o.stages).reduce((sum, [s, n]) => order.indexOf(s) >= order.indexOf(stage) ? sum + n : sum, 0);
	return [
		el("p", {}, o.booting ? `${counted(o.booting, "node is booting or has", "nodes are booting or have")} booted in the last 15 minutes.` : "No node is booting."),
		o.booting > 0 && table(["Reached stage", "Nodes", "Share"], Object.entries(milestones).map(([stage, name]) => [
			name, reached(stage), el("progress", {max: o.booting, value: reached(stage), "aria-label": name}),
		])),
		o.slowest.length > 0 && [el("h3", {}, "Longest boots"), table(["Node", "Since", "Stage", "Image"], o.slowest.map(n => [
			nodeLink(n.name), time(n.since), n.stage ?? "restarting", n.queued ? `queued for ${duration(n.queued)}` : n.percent ? Math.round(n.percent) + " %" : "",
		]))],
	].flat().filter(Boolean);
}, "wide");

function boots(list) {
	return list.toReversed().map(b => {
		const stages = b.stages ?? [], end = Math.max(...stages.map(s => s.after), 1);
		return el("div", {}, el("h3", {}, `Boot of ${time(b.start)} `, b.failed && [badge("failed"), " failed"]),
			b.message && el("p", {}, b.message),
			table(["Stage", "After", "Duration", "Head"], stages.map((s, i) => {
				const took = (stages[i + 1]?.after ?? s.after) - s.after;
				const bar = took > 0 && el("span", {class: "bar"});
				if (bar) bar.style.width = 100 * took / end + "%";
				return [s.stage, duration(s.after), [took > 0 && duration(took), bar], s.head ?? ""];
			})));
	});
}

const imageOf = n => n.restored ? `${n.osimage}, version: unknown since the restore of a backup` : n.localboot ? `${n.osimage}, installed version: ${n.status && n.osimage_version || "unknown"}` : `${n.osimage} ${n.osimage_version}`;

// statePanel shows the state that a node has in the grid.
const statePanel = name => panel(name, "/v1/states?names=" + encodeURIComponent(name), list => list.map(s =>
	el("p", {id: "state"}, s.maintenance ? [badge("maintenance"), " ", el("b", {}, "In maintenance"), ` (${s.maintenance}), `] : [badge(s.state), " "],
		el("b", {}, s.state), s.since && ` since ${time(s.since)}`, s.reason && ": " + s.reason)), "full");

const nodePanel = name => panel("Settings", "/v1/nodes/" + encodeURIComponent(name), n => {
	const addresses = Object.entries(n.interfaces).map(([i, a]) => `${i} ${Object.values(a).filter(Boolean).join(" ")}`);
	const fields = {
		"Last report": n.status ? `${n.status.stage}${n.status.failed ? " failed" : ""}, ${time(n.status.time)}` : "none",
		"Message": n.status?.message, "Group": el("a", {href: tableLink({group: n.group})}, n.group),
		"MAC": [n.mac, ...n.other_macs ?? []].join(", "), "Addresses": addresses.join(", "), "Image": imageOf(n),
		"Target version": n.wanted_version !== n.osimage_version && n.wanted_version, "Kernel options": n.kernopts,
		"Switch": [n.switch, n.port].filter(Boolean).join(" "), "Tags": n.tags.join(", "), "Comment": n.comment,
	};
	return [
		el("dl", {}, Object.entries(fields).filter(([, value]) => value).flatMap(([key, value]) => [el("dt", {}, key), el("dd", {}, value)])),
		el("details", {}, el("summary", {}, "Change a setting"), command(`luna node set ${n.name} KEY=VALUE`, "luna node set --help lists the keys")),
	];
}, "wide");

const overviewOf = name => `/v1/nodes/${encodeURIComponent(name)}/overview`;

const factNames = {model: "Model", bios: "BIOS", cpu: "CPU", memory: "Memory", dimms: "DIMMs", disks: "Disks", cards: "Cards"};

const hardwarePanel = name => panel("Hardware", overviewOf(name), n => {
	if (!n.hardware) return none("The node reports its hardware during its next installation.");
	const [{group, reported, differences}] = n.comparison;
	const difference = d => el("div", {class: "card notice"},
		d.usual ? `Different. Usual in group ${group}: ${d.usual}` : `Group ${group} has no usual value`, d.places && `. Check ${d.places.join(", ")}`);
	return [
		el("dl", {}, n.hardware.flatMap(f => [
			el("dt", {}, factNames[f.name] ?? f.name), el("dd", {}, f.value, differences.filter(d => d.fact === f.name).map(difference)),
		])),
		differences.length === 0 && none(reported > 1 ? `No difference from group ${group}.` : `No other node of group ${group} has reported its hardware.`),
	];
}, "wide");

const filesPanel = name => panel("Files", overviewOf(name), n =>
	n.files.length === 0 ? none("No files are configured for this node.") : table(["Path", "For", "Owner", "Mode", "Kind"], n.files.map(f => [
		f.path, f.scope || "all nodes", f.owner, f.link ? "" : f.mode, ["secret", "template", "link"].filter(kind => f[kind]).join(", "),
	])), "wide");

const bootsPanel = name => panel("Boots", "/v1/nodes/" + encodeURIComponent(name), n => boots(n.boots ?? []), "wide");

const eventsPanel = name => panel("Events", "/v1/events?node=" + encodeURIComponent(name), events =>
	events.length === 0 ? none("No head has seen the node since the start of its agent.") : table(["Time", "Event", "Details", "Head"], events.slice(-100).toReversed().map(e => [
		time(e.time), ...describeEvent(e), e.head,
	])), "wide");

const quorum = s =>
	el("p", {}, s.leader ? `${s.leader} is the leader. ` : "There is no leader. ",
		`${s.alive} of ${counted(s.voters, "voting head", "voting heads")} ${s.alive === 1 ? "is" : "are"} online, and the quorum is ${s.quorum}.`);

const quorumPanel = () => panel("Heads", "/v1/status", s => [quorum(s)]);

const warningText = w => w.heads ? `${w.heads.join(", ")}: ${w.text}` : w.text;

const headsPanel = () => panel("Heads", "/v1/status", s => [
	quorum(s),
	s.warnings.length > 0 && el("ul", {class: "card"}, (s.findings?.map(warningText) ?? s.warnings).map(text => el("li", {}, text))),
	table(["Head", "State", "Address", "DHCP server for", "Disks", "Version"], s.heads.map(h => [
		h.name, h.state + (h.drained ? ", drained" : "") + (h.witness ? ", witness" : ""), h.address, h.networks.join(", "),
		h.disks.map(d => `${d.path} ${Math.round(d.used)} % used`).join(", "), h.version,
	])),
], "full");

/**
 * Returns the state of a version, with the groups that boot it and the canaries that have failed with it.
 * @param {{state: string, ready: boolean, promoted_groups?: string, failed_on?: string}} v
 * @returns {string}
 */
const versionState = v => [
	v.state.replace("-", " ") + (v.failed_on && v.state === "failed" ? " on " + v.failed_on : ""),
	v.promoted_groups && `nodes of group ${v.promoted_groups} boot it`, !v.ready && "not on enough heads yet",
].filter(Boolean).join("; ");

const imagesPanel = () => panel("Images", "/v1/osimages", images =>
	images.length === 0 ? [none("There are no images yet."), command("luna osimage add NAME path=DIRECTORY")] : images.map(i => el("div", {}, el("h3", {}, i.name),
		i.versions.length === 0 ? command("luna osimage build " + i.name, `builds the first version, on the head with ${i.path}`) :
			table(["Version", "Built", "Author", "Size", "Kernel", "State", "Heads", "Pinned by", "Runs on", "Comment"], i.versions.map(v => [
				shortID(v.id), time(v.created), v.author ?? v.packed_by ?? "", bytes(v.size), v.kernver,
				versionState(v), v.heads.join(", "),
				[v.pinned_groups && "group " + v.pinned_groups, v.pinned_nodes].filter(Boolean).join(", "),
				[v.running, v.outdated && "outdated: " + v.outdated].filter(Boolean).join("; "), v.comment && el("div", {class: "remark"}, v.comment),
			])))), "full");

const machinesPanel = () => panel("Node discovery", "/v1/machines", machines =>
	machines.length === 0 ? none("No unknown machine has sent a DHCP request.") :
		table(["MAC", "Network", "Address", "Port", "Firmware", "Last request", "Similar nodes", "Command"], machines.map(m => [
			[m.mac, m.vendor].filter(Boolean).join(" "), m.network, m.address ?? "", [m.switch, m.port].filter(Boolean).join(" "), m.firmware ?? "",
			time(m.last), nodeLinks(m.similar ?? []), command(`luna node assign ${m.similar?.[0] ?? "NAME"} ${m.mac}`),
		])), "full");

// panelsOf returns the title and the panels of a view. path is the address after #/. page.open shows a node, and page.refresh loads
// the data of the panel with a control at once.
export function panelsOf(path, page) {
	const node = path.startsWith("node/") && decodeURIComponent(path.slice(5));
	if (node) return [node, [statePanel, wipesPanel, nodePanel, problemsPanel, hardwarePanel, filesPanel, bootsPanel, eventsPanel].map(p => p(node))];
	return {
		nodes: ["Nodes", [tablePanel(page)]],
		boot: ["Boot", [rolloutsPanel(), progressPanel(), bootPanel(), problemsPanel()]],
		heads: ["Heads", [headsPanel()]],
		images: ["Images", [imagesPanel(), progressPanel()]],
		machines: ["Node discovery", [machinesPanel()]],
		changes: ["Changes", [changesPanel(100, "full")]],
	}[path] ?? ["Overview", [wipesPanel(), rolloutsPanel(), nodesPanel(page), problemsPanel(), changesPanel(5, "wide"), quorumPanel()]];
}
