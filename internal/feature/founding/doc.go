// Package founding lets three machines with the same names and secret form exactly one cluster, and
// lets one that has lost its data return. DESIGN.md has the protocol.
package founding
