// @ts-check
// The rows of the table of nodes. A refresh touches only the cells that have changed, so it disturbs neither a screen reader nor selected text.

import {el, nodeLink, shortID} from "./dom.js";
import {badge} from "./grid.js";

/**
 * A row of /v1/overview/nodes.
 * @typedef {object} NodeRow
 * @property {string} name
 * @property {string} state
 * @property {string} group
 * @property {string} osimage
 * @property {string} [version]
 * @property {boolean} [outdated]
 * @property {{interface: string, address: string}[]} [addresses]
 * @property {string[]} [macs]
 * @property {string[]} [tags]
 * @property {string} [comment]
 * @property {string} [maintenance]
 */

/** The titles of the columns, by their value of the parameter sort. */
export const columns = {name: "Name", state: "State", group: "Group", osimage: "Image", version: "Version", address: "IP addresses", mac: "MAC address", tags: "Tags", comment: "Comment"};

/**
 * @param {NodeRow} node
 * @returns {HTMLElement[]}
 */
function cellsOf(node) {
	const missing = () => el("span", {class: "soft"}, "–");
	const version = node.version ? el("code", {}, shortID(node.version)) : missing();
	const addresses = node.addresses?.map(a => el("div", {}, el("code", {}, a.address), " ", a.interface !== "BOOTIF" && el("small", {}, a.interface)));
	const macs = node.macs?.map(mac => el("div", {}, el("code", {}, mac)));
	return [
		el("th", {scope: "row"}, nodeLink(node.name)),
		el("td", {}, badge(node.state), " ", node.state, node.maintenance && el("div", {class: "remark soft"}, node.maintenance)),
		el("td", {}, node.group),
		el("td", {}, node.osimage),
		el("td", {}, version, " ", node.outdated && el("span", {class: "tag"}, "outdated")),
		el("td", {}, addresses ? el("div", {class: "addresses"}, addresses) : missing()),
		el("td", {}, macs ?? missing()),
		el("td", {}, node.tags?.join(", ") ?? missing()),
		el("td", {}, node.comment ? el("div", {class: "remark"}, node.comment) : missing()),
	];
}

/**
 * @param {HTMLTableRowElement} row
 * @param {NodeRow} node
 * @returns {void}
 */
function fill(row, node) {
	cellsOf(node).forEach((cell, i) => {
		const old = row.cells[i];
		if (!old) row.append(cell);
		else if (!old.isEqualNode(cell)) old.replaceWith(cell);
	});
}

/** Rows is the body of the table. A click opens a node, and the arrow keys move between the nodes. */
export class Rows {
	body = document.createElement("tbody");
	/** @type {Map<string, HTMLTableRowElement>} */
	#byName = new Map();

	constructor() {
		this.body.onkeydown = e => this.#move(e);
		this.body.onclick = e => {
			const target = /** @type {Element} */ (e.target);
			const selectsText = getSelection()?.type === "Range";
			const isAddress = target.closest("code"); // a double click must be able to select it
			if (selectsText || isAddress || target.closest("a")) return;
			target.closest("tr")?.querySelector("a")?.click();
		};
	}

	/** @returns {HTMLAnchorElement[]} */
	links() {
		return [...this.body.querySelectorAll("a")];
	}

	/**
	 * @param {KeyboardEvent} e
	 * @returns {void}
	 */
	#move(e) {
		const links = this.links();
		const index = links.findIndex(link => link === e.target);
		const next = {ArrowDown: index + 1, ArrowUp: index - 1, Home: 0, End: links.length - 1}[e.key];
		if (next === undefined || e.altKey) return;
		e.preventDefault();
		links[next]?.focus();
	}

	/**
	 * update shows the nodes. The focus stays on its node, or in its place if the node has left the table.
	 * @param {NodeRow[]} nodes
	 * @returns {void}
	 */
	update(nodes) {
		const before = this.links();
		const focused = before.findIndex(link => link === document.activeElement);
		const names = new Set(nodes.map(node => node.name));
		for (const [name, row] of this.#byName) {
			if (names.has(name)) continue;
			row.remove();
			this.#byName.delete(name);
		}
		nodes.forEach((node, i) => {
			const row = this.#byName.get(node.name) ?? document.createElement("tr");
			this.#byName.set(node.name, row);
			fill(row, node);
			if (this.body.rows[i] !== row) this.body.insertBefore(row, this.body.rows.item(i));
		});
		if (focused < 0) return;
		const successor = this.links()[Math.min(focused, nodes.length - 1)] ?? this.body.closest("main");
		const link = before[focused].isConnected ? before[focused] : successor;
		link.focus({preventScroll: true});
	}
}
