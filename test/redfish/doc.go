// Package redfish runs the commands for BMCs against simulated Redfish services, and checks the simulator with independent clients.
package redfish
