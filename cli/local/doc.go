// Package local reads files and accounts of the machine on which a command runs.
package local
