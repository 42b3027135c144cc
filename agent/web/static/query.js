// @ts-check
// The filters, the order and the page of the table of nodes. Only the URL stores them, under the names that the API uses.

/** @typedef {(values: Record<string, string>) => void} Change sets parameters, and loads the table again */

/** @returns {URLSearchParams} */
export const query = () => new URLSearchParams(location.hash.replace(/^[^?]*/, ""));

/**
 * tableLink returns the link to the table with the parameters that have a value.
 * @param {Record<string, string>} values
 * @returns {string}
 */
export function tableLink(values) {
	const text = new URLSearchParams(Object.entries(values).filter(([, value]) => value)).toString();
	return text ? "#/nodes?" + text : "#/nodes";
}

/**
 * setQuery changes parameters without a new entry in the history. A new filter or order starts at the first page.
 * @param {Record<string, string>} values
 * @returns {void}
 */
export function setQuery(values) {
	history.replaceState(null, "", tableLink({...Object.fromEntries(query()), page: "", ...values}));
}
