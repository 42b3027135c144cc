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
