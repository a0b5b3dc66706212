package feature

import (
	"context"

	"trivet/node/health"
)

// Check declares a source of findings. Doctor, the status, the overview, alerts and their metrics all
// show the findings of the same checks. They run unattended, so they contact no outside service.
type Check struct {
	// Topic is that of the findings that name none: one of [health.Kinds], or [health.About] one.
	Topic health.Topic
	Scope Scope
	// Slow checks run for doctor, and in every thirtieth round of alerts; in each while their topic has a problem.
	Slow bool
	Run  func(context.Context) []health.Finding
}

// Scope says what a check looks at.
type Scope int

// The scopes.
const (
	// State is the replicated state. On a node that is not ready it may be old, and changes no alert.
	State Scope = iota
	// Members are the nodes as any of them sees them, even without a majority.
	Members
	// Machine is this node's own. Its name is added to the topic, and the other nodes ask for the findings.
	Machine
)

// Checks declares quick checks of the state.
func Checks(topic health.Topic, all ...func(context.Context) []health.Finding) (checks []Check) {
	for _, run := range all {
		checks = append(checks, Check{Topic: topic, Run: run})
	}
	return checks
}
