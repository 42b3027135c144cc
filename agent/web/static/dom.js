// Functions that create elements.

import {tableLink} from "./query.js";
import {hostlist} from "./words.js";

// el returns a new element. Children can be elements or text. Text becomes a text node, so text from nodes never becomes markup.
export function el(tag, attributes, ...children) {
	const e = document.createElement(tag);
	for (const [name, value] of Object.entries(attributes ?? {})) {
		if (value != null && value !== false) e.setAttribute(name, value);
	}
	e.append(...children.flat().filter(c => c || c === 0));
	return e;
}

/**
 * setText leaves an unchanged text alone, which a screen reader would announce again.
 * @param {Element} element
 * @param {string} text
 * @returns {void}
 */
export function setText(element, text) {
	if (element.textContent !== text) element.textContent = text;
}

// table returns a table. Each row is a list of cells: text or elements.
export function table(header, rows) {
	return el("div", {class: "scroll"}, el("table", {},
		el("thead", {}, el("tr", {}, header.map((text, i) => el("th", {scope: "col", class: typeof rows[0]?.[i] === "number" && "number"}, text)))),
		el("tbody", {}, rows.map(cells => el("tr", {}, cells.map(cell => el("td", {class: typeof cell === "number" && "number"}, [cell].flat().map(asText))))))));
}

const asText = c => typeof c === "number" ? c.toLocaleString() : c;

// command returns a command with a button that copies the command.
export function command(text, effect = "") {
	const button = el("button", {type: "button", "aria-label": "Copy " + text}, "Copy");
	const code = el("code", {}, text);
	button.onclick = async () => {
		try {
			await navigator.clipboard.writeText(text);
			button.textContent = "Copied";
		} catch { // the browser has refused the access to the clipboard
			getSelection().selectAllChildren(code);
		}
	};
	return el("div", {class: "command"}, code, button, effect && el("span", {class: "soft"}, effect));
}

export const nodeLink = name => el("a", {href: "#/node/" + encodeURIComponent(name)}, name);

// nodeLinks returns a link to each of a few nodes. More nodes become a hostlist, which opens the table if it fits into the search.
export function nodeLinks(names, most = 8) {
	if (names.length <= most) return names.flatMap((name, i) => [i > 0 ? ", " : "", nodeLink(name)]);
	const search = hostlist(names);
	return [el("a", {href: search.length <= 1000 && tableLink({search})}, search)];
}

// time returns the local time of a timestamp. Earlier days have the date.
export function time(text) {
	if (!text || text.startsWith("0001")) return "";
	const t = new Date(text);
	const today = t.toDateString() === new Date().toDateString();
	return today ? t.toLocaleTimeString() : t.toLocaleString();
}

export function duration(seconds) {
	const s = Math.round(seconds);
	if (s < 60) return s + " s";
	return s < 3600 ? `${Math.floor(s / 60)} min ${s % 60} s` : `${Math.floor(s / 3600)} h ${Math.floor(s % 3600 / 60)} min`;
}

export function bytes(n) {
	const unit = Math.min(4, Math.floor(Math.log2(Math.max(n, 1)) / 10));
	return (n / 2 ** (10 * unit)).toLocaleString(undefined, {maximumSignificantDigits: 3}) + " " + ["B", "KiB", "MiB", "GiB", "TiB"][unit];
}

// replace replaces the content of a box. The focus, open details and scrolled tables keep their state.
export function replace(box, ...children) {
	const key = e => e.tagName + (e.dataset.key ?? e.getAttribute("aria-label") ?? e.textContent);
	const focus = box.contains(document.activeElement) ? key(document.activeElement) : "";
	const open = new Set([...box.querySelectorAll("details[open] > summary")].map(key));
	const offsets = [...box.querySelectorAll(".scroll")].map(e => e.scrollLeft);
	box.replaceChildren(...children.flat().filter(Boolean));
	box.querySelectorAll(".scroll").forEach((e, i) => {
		if (offsets[i]) e.scrollLeft = offsets[i];
	});
	for (const s of box.querySelectorAll("summary")) s.parentNode.open = open.has(key(s));
	if (focus) [...box.querySelectorAll("a, button, summary, [tabindex]")].find(e => key(e) === focus)?.focus({preventScroll: true});
}

/**
 * Returns the beginning of the ID of an image version, as luna prints it.
 * @param {string} id
 */
export const shortID = id => id.slice(0, 8);
