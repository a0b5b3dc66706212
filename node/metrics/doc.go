// Package metrics holds the Prometheus counters and histograms that the servers update, and the
// last hours of activity for the overview page. It does not read the state.
package metrics
