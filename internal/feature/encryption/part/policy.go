package part

import (
	"context"

	"trivet/internal/feature/encryption"
	"trivet/node/control"
)

// Requirement is the request of `trivet encryption require`. A nil field keeps its value.
type Requirement struct {
	Nodes   *bool `json:"nodes" help:"refuse a joining node that has no master key"`
	Backups *bool `json:"backups" help:"refuse a backup that has no recipient, even with --plain"`
}

// The operations on the policy.
var (
	ShowPolicy = control.Spec[control.Nothing, encryption.Policy]{Name: "encryption.policy"}
	Require    = control.Spec[Requirement, encryption.Policy]{Name: "encryption.require",
		Summary: "Set or show what the cluster requires to be encrypted"}
)

func (p part) policy(ctx context.Context, _ control.Nothing) (policy encryption.Policy, err error) {
	err = p.LoadSetting(ctx, encryption.SettingPolicy, &policy)
	return policy, err
}

func (p part) require(ctx context.Context, in Requirement) (encryption.Policy, error) {
	policy, err := p.policy(ctx, control.Nothing{})
	if err != nil || in == (Requirement{}) {
		return policy, err
	}

	control.Assign(&policy.Nodes, in.Nodes)
	control.Assign(&policy.Backups, in.Backups)

	const op = "require encryption"
	switch status, err := p.backups.Status(ctx); {
	case err != nil:
		return policy, err
	case policy.Backups && status.Schedule.Where != "" && len(status.Schedule.Recipients) == 0:
		return policy, control.Invalid(op, "the scheduled backups would stop; first run 'trivet backup schedule --recipient KEY'")
	}
	return policy, p.SaveSetting(ctx, encryption.SettingPolicy, policy)
}
