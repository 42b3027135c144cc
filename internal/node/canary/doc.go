// Package canary decides which nodes a rollout may restart. A system is an image version with settings. Only canaries get a system
// until one of them has returned healthy with it. DESIGN.md has the rules.
package canary
