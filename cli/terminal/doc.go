// Package terminal knows terminals: their size, their keys, the width of text, and the characters that must not reach them.
package terminal
