// Package health defines the results of health checks. A [Finding] has a status, an observation and
// advice, as phrases that web pages can translate. The package runs no checks itself.
package health
