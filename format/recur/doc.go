// Package recur parses, formats and expands recurrence rules (RFC 5545, 3.3.10). It works in wall
// time represented as UTC; the caller handles time zones. Every expansion draws on a [Budget], so
// even a rule with no end or no instances takes bounded time. The package is stateless.
package recur
