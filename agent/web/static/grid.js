// The grid with a square for each node.

import {el} from "./dom.js";

// states maps the letters of the API to the names of the states, the most urgent first.
export const states = {f: "failed", l: "looping", s: "stalled", d: "down", b: "booting", v: "service", e: "netboot", n: "new", o: "off", i: "booted", u: "up", m: "maintenance"};

/**
 * badge returns the square of a state.
 * @param {string} state
 * @returns {HTMLElement}
 */
export function badge(state) {
	const letter = Object.keys(states).find(s => states[s] === state) ?? "n";
	return el("span", {class: "cell " + letter, "aria-hidden": "true"}, letter.toUpperCase());
}

// runs returns the elements of a row. Neighbours with the same state share an element, so the browser shows 10,000 nodes quickly.
const runs = letters => letters.match(/(.)\1*/g).map(run => el("span", {class: run[0]}, el("i", {}, run.toUpperCase())));

// newGrid returns a grid. The whole grid is a single tab stop, and the arrow keys select a node.
export function newGrid(open) {
	const box = el("div", {id: "grid", role: "application", tabindex: 0, "aria-label": "States of the nodes", "aria-describedby": "selected"});
	const selected = el("p", {id: "selected", role: "status", class: "soft"}, "Select a node with the arrow keys or the mouse.");
	const marker = el("div", {class: "marker"});
	let rows = []; // {name, nodes, states, squares}; squares is the element with the squares
	let active = null; // the selected node: {row, index}

	const describe = ({row, index}) => `${row.nodes[index]}: ${states[row.states[index]]}`;

	// size returns the size of a square and its margin in pixels, and the number of squares in a line.
	function size(row) {
		const square = parseFloat(getComputedStyle(row.squares).lineHeight);
		return {square, columns: Math.max(Math.floor(row.squares.getBoundingClientRect().width / square + 0.01), 1)};
	}

	function select(node) {
		active = node;
		const {square, columns} = size(node.row);
		marker.style.left = node.index % columns * square + "px";
		marker.style.top = Math.floor(node.index / columns) * square + "px";
		node.row.squares.append(marker);
		marker.scrollIntoView({block: "nearest"});
		selected.textContent = describe(node) + ". Enter shows the node.";
	}

	// move returns the node after (step 1) or before (step -1) a node.
	function move({row, index}, step) {
		if (row.nodes[index + step]) return {row, index: index + step};
		const next = rows[rows.indexOf(row) + step];
		return next ? {row: next, index: step > 0 ? 0 : next.nodes.length - 1} : {row, index};
	}

	// line returns the node below (step 1) or above (step -1) a node.
	function line({row, index}, step) {
		const {columns} = size(row), column = index % columns, last = row.nodes.length - 1;
		const target = index - column + step * columns; // the first square of the next line
		if (target >= 0 && target <= last) return {row, index: Math.min(target + column, last)};
		const next = rows[rows.indexOf(row) + step];
		if (!next) return {row, index};
		const end = next.nodes.length - 1;
		return {row: next, index: Math.min(column + (step > 0 ? 0 : end - end % columns), end)};
	}

	const keys = {
		ArrowRight: n => move(n, 1), ArrowLeft: n => move(n, -1), ArrowDown: n => line(n, 1), ArrowUp: n => line(n, -1),
		Home: () => ({row: rows[0], index: 0}), End: () => ({row: rows.at(-1), index: rows.at(-1).nodes.length - 1}),
	};
	box.onkeydown = e => {
		if (e.key === "Enter" && active) open(active.row.nodes[active.index]);
		if (!keys[e.key] || !rows.length) return;
		e.preventDefault();
		select(active ? keys[e.key](active) : keys.Home());
	};

	// at returns the node at the position of the mouse, if any.
	function at(e) {
		const row = rows.find(r => r.squares.contains(e.target));
		if (!row) return null;
		const {square, columns} = size(row), {left, top} = row.squares.getBoundingClientRect();
		const column = Math.floor((e.clientX - left) / square), index = Math.floor((e.clientY - top) / square) * columns + column;
		return column < columns && row.nodes[index] ? {row, index} : null;
	}
	box.onclick = e => {
		const node = at(e);
		if (node) open(node.row.nodes[node.index]);
	};
	box.onmousemove = e => {
		const node = at(e);
		if (node) box.title = selected.textContent = describe(node);
	};

	// update shows the rows of an overview. Rows without a change keep their elements.
	function update(next) {
		const key = r => r.name + "\n" + r.nodes.join();
		if (next.map(key).join("\n") !== rows.map(key).join("\n")) {
			rows = next.map(r => ({...r, states: "", squares: el("div", {class: "squares"})}));
			box.replaceChildren(...rows.map(r => el("div", {class: "row"}, el("span", {}, r.name || "none"), r.squares)));
			active = null;
		}
		rows.forEach((row, i) => {
			if (row.states === next[i].states) return;
			row.states = next[i].states;
			row.squares.replaceChildren(...runs(row.states), ...(active?.row === row ? [marker] : []));
		});
	}
	return {elements: [selected, box], update};
}
