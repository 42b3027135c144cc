// Package distributions has the test of `make distributions`, which builds the image of each distribution with the recipe
// of the manual, and boots it. The systems differ only in the table of systems_test.go.
package distributions
