// @ts-check
// The controls that filter the table of nodes.

import {el, setText} from "./dom.js";
import {states} from "./grid.js";
import {query} from "./query.js";

/**
 * offer gives a menu its choices. The value in the URL stays a choice even if no node has it.
 * @param {HTMLSelectElement} menu
 * @param {string[]} choices
 * @returns {void}
 */
function offer(menu, choices) {
	const selected = query().get(menu.name) ?? "";
	const values = [...new Set(["", ...choices, selected])];
	const offered = [...menu.options].map(option => option.value);
	if (JSON.stringify(values) === JSON.stringify(offered)) return;
	menu.replaceChildren(...values.map(value => new Option(value || "All", value)));
	menu.value = selected;
}

/**
 * @param {import("./query.js").Change} change
 * @returns {{form: HTMLFormElement, update: (table: import("./nodes.js").NodeTable) => void}}
 */
export function newFilters(change) {
	/** @type {HTMLInputElement} */
	const search = el("input", {
		name: "search", type: "search", maxlength: 1000, autocapitalize: "off", autocomplete: "off", spellcheck: "false",
		placeholder: "node[01-20], gpu*, 10.30.0.0/24", "aria-describedby": "matching",
	});
	search.value = query().get("search") ?? "";
	/** @type {HTMLSelectElement[]} */
	const menus = ["state", "group", "osimage", "tag"].map(name => el("select", {name}));
	for (const menu of menus) offer(menu, []);
	const [state, group, image, tag] = menus;
	const controls = [search, ...menus];
	const clear = el("button", {type: "button", id: "clear"}, "Clear filters");
	/** @type {HTMLFormElement} */
	const form = el("form", {class: "filters", role: "search", "aria-label": "Filter the table"},
		el("label", {}, "Name, address or remark", search), el("label", {}, "State", state), el("label", {}, "Group", group),
		el("label", {}, "Image", image), el("label", {}, "Tag", tag), clear);

	const apply = () => change(Object.fromEntries(controls.map(control => [control.name, control.value])));
	form.oninput = apply;
	form.onsubmit = e => e.preventDefault();
	clear.onclick = () => {
		for (const control of controls) control.value = "";
		apply();
	};
	return {
		form,
		update(table) {
			offer(state, Object.values(states));
			offer(group, table.groups);
			offer(image, table.osimages);
			offer(tag, table.tags);
			for (const option of [...state.options].slice(1)) {
				const count = table.counts[option.value] ?? 0;
				setText(option, `${option.value} (${count.toLocaleString()})`);
			}
		},
	};
}
