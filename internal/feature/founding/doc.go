// Package founding lets three machines with the same names and secret form exactly one cluster, and
// lets one that has lost its data return. DESIGN.md has the protocol.
//
// It has no feature.Part. Package node/cluster runs the protocol, and cmd/trivet/start.go has the flags.
package founding
