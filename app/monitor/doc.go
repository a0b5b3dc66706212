// Package monitor records an application's activity on this node: totals, grouped errors and the
// traces of recent events.
//
// The data is bounded, held in memory and not replicated; a reader merges the [Report] of every
// node. The package imports no other Trivet package.
package monitor
