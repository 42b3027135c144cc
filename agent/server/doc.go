// Package server answers the requests of the API. Each route states its permission, and calls a part of the agent.
// Package api has the types and the client.
package server
