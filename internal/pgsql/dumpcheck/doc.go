// Package dumpcheck builds the report of `trivet database check`: which statements of a dump were
// refused or caused a warning, and what to do about each.
package dumpcheck
