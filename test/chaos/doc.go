// Package chaos verifies the consistency guarantees of three real heads under faults. The tests
// kill, pause, stop and disconnect heads, in both directions or in one direction, while clients
// read and write through every head.
//
// The requests and answers of the clients form a history. The history must be linearizable: every
// request takes effect at one moment between start and end, in an order valid for a single
// inventory without faults. The porcupine library searches for the order; history_test.go contains
// the model. The clients use only the HTTP API from docs/openapi.yaml, over Unix sockets and over
// TLS.
//
// LUNA_SOAK=1 (make soak) runs the full test time instead of the short time of make test-timing.
// LUNA_SOAK=5m does the same, but runs TestLinearizable for five minutes. LUNA_PROGRAMS names a
// directory with programs to test instead of bin. Each run injects the faults in a new random order
// and logs the order.
package chaos
