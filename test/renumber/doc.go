// Package renumber contains tests in which the addresses and netmasks of heads change while simulated nodes boot.
package renumber
