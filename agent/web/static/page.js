// The page exchanges the key of a link for a cookie, selects the view, and loads the data of the view every two seconds.

import {setText} from "./dom.js";
import {tableLink} from "./query.js";
import {panelsOf} from "./views.js";

const interval = 2000, longestPause = 10000, timeout = 10000; // milliseconds
const pauseFactor = 5; // after a slow answer, the page pauses this many times as long as the answer took
const main = document.querySelector("main"), alarm = document.querySelector("#alarm"), source = document.querySelector("#source");

const wakers = new WeakMap(); // for the section of a panel, the function that ends its pause between two requests
const page = {open: name => { location.hash = "#/node/" + encodeURIComponent(name); }, refresh: control => wakers.get(control.closest("section"))?.()};

function warn(text) {
	alarm.hidden = !text;
	setText(alarm, text);
}

// HeadError is a failed request. The reason is empty if the head did not answer.
class HeadError extends Error {}

// InvalidRequest is a request with a parameter that the head does not accept.
class InvalidRequest extends HeadError {}

// load returns the answer of the head.
async function load(path) {
	let answer, text;
	try {
		answer = await fetch(path, {signal: AbortSignal.timeout(timeout)});
		text = await answer.text();
	} catch {
		throw new HeadError();
	}
	if (!answer.ok) {
		let reason = text;
		try { reason = JSON.parse(text).message; } catch { /* not JSON */ }
		throw [400, 422].includes(answer.status) ? new InvalidRequest(reason) : new HeadError(reason);
	}
	source.dataset.stale = answer.headers.get("Luna-Stale") ?? "";
	main.classList.toggle("stale", source.dataset.stale !== "");
	if (answer.headers.get("Content-Type").includes("ndjson")) return text.split("\n").filter(Boolean).map(line => JSON.parse(line));
	return JSON.parse(text);
}

let answered = new Date();

/**
 * fill shows an answer in a panel. A panel with filters explains an invalid request itself.
 * @param {{section: HTMLElement, update: (data: unknown) => void, refuse?: (reason: string) => void}} panel
 * @param {Promise<unknown>} answer
 * @returns {Promise<void>}
 */
async function fill(panel, answer) {
	try {
		panel.update(await answer);
	} catch (error) {
		if (error instanceof InvalidRequest && panel.refuse) return panel.refuse(error.message);
		for (const e of panel.section.querySelectorAll(".loading")) setText(e, "Not available.");
		throw error;
	}
}

// report shows the time of the data, or an error.
function report(error) {
	if (!error) {
		answered = new Date();
		source.textContent = `${location.hostname}, updated ${answered.toLocaleTimeString()}`;
		warn(source.dataset.stale && "The data may be old, so the page offers only commands for the heads: " + source.dataset.stale);
	} else if (error instanceof HeadError) {
		warn(error.message || `The head has not answered since ${answered.toLocaleTimeString()}. The page shows the last data. ` +
			"The link of luna web is also valid on the other heads.");
	} else {
		throw error;
	}
}

const visible = () => new Promise(resolve => {
	if (!document.hidden) return resolve();
	document.addEventListener("visibilitychange", () => resolve(visible()), {once: true});
});

/**
 * poll keeps panels with the same path up to date until the user leaves their view. A slow answer delays no other path.
 * @param {{section: HTMLElement, path: () => string, update: (data: unknown) => void}[]} panels
 * @param {(error?: Error) => void} done is called after each request
 * @returns {Promise<void>}
 */
async function poll(panels, done) {
	const [{section, path}] = panels;
	while (section.isConnected) {
		const woken = new Promise(resolve => wakers.set(section, resolve)); // a filter can also change during a request
		const start = performance.now();
		const answer = load(path());
		const results = await Promise.allSettled(panels.map(p => fill(p, answer)));
		if (section.isConnected) done(results.find(r => r.status === "rejected")?.reason);
		const took = performance.now() - start;
		const pause = Math.min(Math.max(interval, pauseFactor * took), longestPause);
		await Promise.race([woken, new Promise(resolve => setTimeout(resolve, pause))]);
		await visible();
	}
}

function show() {
	const path = location.hash.slice(2).split("?")[0];
	const [title, panels] = panelsOf(path, page);
	document.title = title + " - Luna";
	for (const a of document.querySelectorAll("header nav a")) {
		if (a.hash.slice(2) === path) a.setAttribute("aria-current", "page");
		else a.removeAttribute("aria-current");
	}
	main.replaceChildren(...panels.map(p => p.section));
	scrollTo(0, 0);
	if (document.activeElement === document.body) main.focus({preventScroll: true}); // the selected link is gone
	const requests = new Set(panels.map(p => p.path()));
	const errors = new Map(); // the last result of each request
	for (const request of requests) {
		poll(panels.filter(p => p.path() === request), error => {
			errors.set(request, error);
			if (error || errors.size === requests.size) report([...errors.values()].find(Boolean));
		});
	}
}

// begin exchanges the key in the address for a cookie, and removes the key from the address.
async function begin() {
	if (!location.hash.startsWith("#key=")) return true;
	const key = location.hash.slice(5);
	history.replaceState(null, "", "#/");
	const answer = await fetch("/session", {method: "POST", headers: {Authorization: "Bearer " + key}});
	if (!answer.ok) warn(await answer.text());
	return answer.ok;
}

/**
 * find opens the node with a name or an address. If the search does not lead to one node, the table shows the result.
 * @param {string} search
 * @returns {Promise<void>}
 */
async function find(search) {
	const {rows} = await load("/v1/overview/nodes?" + new URLSearchParams({search})).catch(() => ({rows: []})); // the table reports the error
	const node = rows.length === 1 ? rows[0] : rows.find(row => row.name === search);
	if (node) page.open(node.name);
	else location.hash = tableLink({search});
	main.focus({preventScroll: true});
}

document.querySelector("#find").onsubmit = e => {
	e.preventDefault();
	find(document.querySelector("#name").value.trim());
	e.target.reset();
};
document.querySelector("#skip").onclick = () => main.focus();

async function start() {
	if (await begin()) show();
}
addEventListener("hashchange", start);
start();
