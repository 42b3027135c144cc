// Package syntax12 rewrites command lines in the syntax of Luna 1.2 for cobra: --option=value and NAME. The syntax has unique
// prefixes of long options, options with two names, -bn and -ti, options with two values or an optional value, and two meanings
// of -o. The commands do not know the old syntax.
package syntax12
