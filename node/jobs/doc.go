// Package jobs runs tasks that take too long for a web request, one at a time and at low priority.
// Jobs exist only in the memory of one node.
package jobs
