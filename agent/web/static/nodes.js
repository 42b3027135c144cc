// @ts-check
// The table of nodes. The head filters and sorts the nodes, and the browser shows one page of them.

import {command, el, setText} from "./dom.js";
import {newFilters} from "./filters.js";
import {query, setQuery} from "./query.js";
import {columns, Rows} from "./rows.js";
import {counted} from "./words.js";

/**
 * The answer of /v1/overview/nodes.
 * @typedef {object} NodeTable
 * @property {number} total
 * @property {number} matching
 * @property {number} page
 * @property {number} pages
 * @property {Record<string, number>} counts
 * @property {string[]} groups
 * @property {string[]} osimages
 * @property {string[]} tags
 * @property {import("./rows.js").NodeRow[]} rows
 */

/** @typedef {{element: HTMLElement, update: (table: NodeTable) => void}} Part */

/**
 * newHeading returns the heading of a column, which sorts by that column or reverses the order.
 * @param {string} column
 * @param {string} title
 * @param {import("./query.js").Change} change
 * @returns {Part}
 */
function newHeading(column, title, change) {
	const button = el("button", {type: "button", id: "sort-" + column}, title);
	const element = el("th", {scope: "col"}, button);
	const order = () => {
		const sorted = query().get("sort") ?? "name";
		if (sorted !== column) return null;
		return query().get("order") === "desc" ? "descending" : "ascending";
	};
	button.onclick = () => change({sort: column, order: order() === "ascending" ? "desc" : ""});
	return {element, update: () => { element.ariaSort = order(); }};
}

/**
 * @param {import("./query.js").Change} change
 * @returns {Part}
 */
function newPager(change) {
	const buttons = ["First", "Previous", "Next", "Last"].map(text => el("button", {type: "button", id: text.toLowerCase()}, text));
	const position = el("span", {role: "status"});
	const element = el("nav", {class: "pager", "aria-label": "Pages", hidden: ""}, position, buttons);
	return {
		element,
		update({page, pages}) {
			element.hidden = pages === 1;
			setText(position, `Page ${page} of ${pages}`);
			const targets = [1, Math.max(page - 1, 1), Math.min(page + 1, pages), pages];
			targets.forEach((target, i) => {
				buttons[i].ariaDisabled = String(target === page); // a disabled button would lose the focus
				buttons[i].onclick = target === page ? null : () => change({page: String(target)});
			});
		},
	};
}

/** @returns {HTMLElement} */
export const noNodes = () => el("div", {class: "empty", hidden: ""},
	el("p", {}, "There are no nodes yet. Add the first one to a group:"), command("luna node add NAME group=GROUP mac=MAC"));

/**
 * rememberPlace records in the history where the user leaves the table. It returns a function that goes back there, once.
 * @param {HTMLElement} box the element that scrolls
 * @param {Rows} rows
 * @returns {() => void}
 */
function rememberPlace(box, rows) {
	/** @type {{hash: string, top: number} | null} */
	let place = history.state;
	rows.body.addEventListener("click", e => {
		if (e.target instanceof HTMLAnchorElement) history.replaceState({hash: e.target.hash, top: box.scrollTop}, "");
	});
	return () => {
		if (!place) return;
		const {hash, top} = place;
		place = null;
		box.scrollTop = top;
		rows.links().find(link => link.hash === hash)?.focus();
	};
}

/**
 * tablePanel returns the panel with the table.
 * @param {{refresh: (control: Element) => void}} page
 * @returns {{section: HTMLElement, path: () => string, update: (table: NodeTable) => void, refuse: (reason: string) => void}}
 */
export function tablePanel(page) {
	/** @type {import("./query.js").Change} */
	const change = values => {
		setQuery(values);
		box.scrollTop = 0;
		page.refresh(box);
	};
	const filters = newFilters(change);
	const pager = newPager(change);
	const headings = Object.entries(columns).map(([column, title]) => newHeading(column, title, change));
	const rows = new Rows();
	const matching = el("p", {id: "matching", role: "status", class: "loading"}, "Loading…");
	const noMatch = el("p", {class: "empty", hidden: ""}, "No node matches these filters.");
	const firstStep = noNodes();
	const header = el("thead", {}, el("tr", {}, headings.map(heading => heading.element)));
	const box = el("div", {class: "scroll"}, el("table", {"aria-label": "Nodes"}, header, rows.body));
	const returnToPlace = rememberPlace(box, rows);
	return {
		path: () => "/v1/overview/nodes?" + query(),
		section: el("section", {id: "nodes", class: "full"},
			el("h2", {}, "Nodes"), filters.form, el("div", {class: "toolbar"}, matching, pager.element), box, noMatch, firstStep),
		update(table) {
			const all = counted(table.total, "node", "nodes");
			matching.className = "";
			setText(matching, table.matching === table.total ? all : `${table.matching.toLocaleString()} of ${all}`);
			firstStep.hidden = table.total > 0;
			noMatch.hidden = table.total === 0 || table.matching > 0;
			for (const part of [filters, pager, ...headings]) part.update(table);
			rows.update(table.rows);
			returnToPlace();
		},
		refuse(reason) {
			matching.className = "invalid";
			setText(matching, "Invalid filter: " + reason);
			pager.element.hidden = true;
			noMatch.hidden = true;
			rows.update([]);
		},
	};
}
