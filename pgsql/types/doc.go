// Package types maps PostgreSQL's types to SQLite's five storage classes.
//
// Each [Type] has one stored form, which sorts and compares like the type wherever possible:
// booleans are 0 and 1, times are text in UTC, and arrays are JSON. [Type.Parse] converts
// PostgreSQL's text format to that form, [Type.Append] prints it, and [Cast] converts between
// types. A value is nil, int64, float64, string or []byte. The package does no I/O beyond loading
// time zones.
package types
