// Package cli has the luna commands that talk to a head, with one file per noun.
//
// The commands are a cobra tree: noun, verb, options. A command is a function of a [session]. The function sends requests
// through api.Client, prints the result on stdout and messages on stderr, and returns an error. exit.go converts errors to the
// messages and exit codes of Luna 1.2. Any head can answer: over the local socket for root, or over TLS with a credential.
//
// The packages below it do the work that needs no head:
//
//	input     reads documents, tables and texts
//	view      converts answers to tables, screens, JSON and YAML
//	terminal  knows the size and the keys of a terminal, and the width of text
//	syntax12  rewrites command lines of Luna 1.2 before cobra parses them
//	spelling  finds the word that a user meant
package cli
