// Package why contains tests of luna why. Simulated nodes boot with typical faults, and luna why must name the cause on each head.
package why
