// Package vmsteps counts the instructions that SQLite executes for the statements of clients. Unlike
// time, that count does not depend on the machine, so tests can judge by it how a query's cost grows.
package vmsteps

import "sync/atomic"

// Total is the count for all databases of the process.
var Total atomic.Int64
