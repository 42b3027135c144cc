// Package browser tests the web page of a head in Chromium, and takes the screenshots for docs/web.md.
package browser
