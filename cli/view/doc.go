// Package view converts the answers of a head to text: tables, screens for terminals, differences, JSON and YAML. The package
// sends no requests and knows no options.
package view
