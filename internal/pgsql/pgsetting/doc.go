// Package pgsetting knows PostgreSQL's configuration parameters: their defaults, and which values
// a database of the dialect postgresql accepts.
//
// A value that would change results is accepted only if Trivet honours it. Parameters that only
// tune PostgreSQL's planner, memory or log take any value. Names are in lower case.
package pgsetting
