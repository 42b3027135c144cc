// Package browser tests the web page of a head in Chromium, and makes the pictures of the README and the manual.
package browser
