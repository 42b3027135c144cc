// Package input reads the files of users: documents in YAML or JSON, tables of nodes, and long texts.
package input
