// The page exchanges the key of a link for a cookie, selects the view, and loads the data of the view every two seconds.

import {panelsOf} from "./views.js";

const interval = 2000, timeout = 10000; // milliseconds
const main = document.querySelector("main"), alarm = document.querySelector("#alarm"), source = document.querySelector("#source");

let wake = () => {}; // ends the pause between two requests
const page = {open: name => { location.hash = "#/node/" + encodeURIComponent(name); }, refresh: () => wake()};

function warn(text) {
	alarm.hidden = !text;
	if (alarm.textContent !== text) alarm.textContent = text;
}

// HeadError is a failed request. The reason is empty if the head did not answer.
class HeadError extends Error {}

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
		throw new HeadError(reason);
	}
	source.dataset.stale = answer.headers.get("Luna-Stale") ?? "";
	main.classList.toggle("stale", source.dataset.stale !== "");
	if (answer.headers.get("Content-Type").includes("ndjson")) return text.split("\n").filter(Boolean).map(line => JSON.parse(line));
	return JSON.parse(text);
}

let answered = new Date();

// refresh loads and shows all panels. The panels are independent: a slow answer does not delay the rest of the page.
async function refresh(panels) {
	const answers = {}; // panels with the same path share a request
	const results = await Promise.allSettled(panels.map(async p => p.update(await (answers[p.path()] ??= load(p.path())))));
	const error = results.find(r => r.status === "rejected")?.reason;
	if (!error) {
		answered = new Date();
		source.textContent = `${location.hostname}, ${answered.toLocaleTimeString()}`;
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

let current = 0; // number of the present view

async function show() {
	const path = location.hash.slice(2), mine = ++current;
	const [title, panels] = panelsOf(path, page);
	document.title = title + " - Luna";
	for (const a of document.querySelectorAll("nav a")) {
		if (a.hash.slice(2) === path) a.setAttribute("aria-current", "page");
		else a.removeAttribute("aria-current");
	}
	main.replaceChildren(...panels.map(p => p.section));
	if (document.activeElement === document.body) main.focus(); // the selected link is gone
	while (mine === current) {
		await refresh(panels);
		await new Promise(resolve => {
			wake = resolve;
			setTimeout(resolve, interval);
		});
		await visible();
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

document.querySelector("#find").onsubmit = e => {
	e.preventDefault();
	const name = document.querySelector("#name").value.trim();
	if (name) page.open(name);
};

async function start() {
	if (await begin()) await show();
}
addEventListener("hashchange", start);
start();
