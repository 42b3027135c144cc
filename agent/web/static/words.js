// @ts-check
// The wording of numbers and events.

/**
 * counted returns a number with its noun.
 * @param {number} count
 * @param {string} one
 * @param {string} many
 * @returns {string}
 */
export const counted = (count, one, many) => `${count.toLocaleString()} ${count === 1 ? one : many}`;

/**
 * hostlist returns names in the short form that commands accept, such as c[081-120,300].
 * @param {string[]} names
 * @returns {string}
 */
export function hostlist(names) {
	/** @type {Map<string, string[][]>} the first and the last number of each range, by the name with # for its last number */
	const ranges = new Map();
	for (const name of [...names].sort(new Intl.Collator("en", {numeric: true}).compare)) {
		const [, prefix = name, number = "", suffix = ""] = name.match(/^(.*?)(\d+)(\D*)$/) ?? [];
		const form = number ? `${prefix}#${suffix}` : name;
		const list = ranges.get(form) ?? [];
		const range = list.at(-1);
		const follows = range && number === String(Number(range[1]) + 1).padStart(range[0].length, "0");
		if (follows) range[1] = number;
		else ranges.set(form, [...list, [number, number]]);
	}
	const spell = (/** @type {string[]} */ [first, last]) => first === last ? first : `${first}-${last}`;
	return [...ranges].map(([form, list]) => form.replace("#", `[${list.map(spell)}]`)).join();
}

/**
 * An event of /v1/events.
 * @typedef {object} NodeEvent
 * @property {string} type
 * @property {number} [change]
 * @property {number} [count]
 * @property {boolean} [failed]
 * @property {string} [address]
 * @property {string} [file]
 * @property {string} [firmware]
 * @property {string} [message]
 * @property {string} [server]
 * @property {string} [stage]
 */

/** @type {Record<string, string>} */
const eventNames = {
	dhcp: "DHCP request", foreign: "Other DHCP server", file: "Download", report: "Stage", up: "Node up", down: "Node down", change: "Inventory",
};

/**
 * describeEvent returns the kind of an event and its details.
 * @param {NodeEvent} e
 * @returns {[string, string]}
 */
export function describeEvent(e) {
	const details = [
		e.firmware, e.stage, e.file, e.address, e.server, e.message,
		e.count && counted(e.count, "time", "times"), e.change && `log entry ${e.change}`,
	];
	const kind = eventNames[e.type] ?? e.type;
	return [e.failed ? kind + " failed" : kind, details.filter(Boolean).join(", ")];
}
