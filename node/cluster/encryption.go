package cluster

import (
	"context"
	"slices"

	"trivet/internal/base/crypt"
	"trivet/internal/feature/encryption"
	"trivet/node/control"
)

// encrypted reports whether any node is encrypted, or a joining one must be.
func (m *Membership) encrypted(ctx context.Context) (bool, error) {
	if crypt.On() {
		return true, nil
	}

	others, err := m.otherHosts(ctx)
	if err != nil {
		return false, err
	}

	required, err := m.requiresEncryption(ctx)
	return required || slices.ContainsFunc(others, func(h Host) bool { return h.Encrypted }), err
}

func (m *Membership) requiresEncryption(ctx context.Context) (bool, error) {
	var policy encryption.Policy
	err := m.LoadSetting(ctx, encryption.SettingPolicy, &policy)
	return policy.Nodes, err
}

// refusePlain returns an error if a joining node lacks the encryption that the cluster has or requires.
func (m *Membership) refusePlain(ctx context.Context, in joinRequest) error {
	required, err := m.requiresEncryption(ctx)
	if err != nil || in.Encrypted {
		return err
	}
	if required {
		return control.Invalid("join", "this cluster requires encrypted nodes; the token is still unused: "+
			"run 'trivet encryption key FILE', and join with --%s FILE", encryption.KeyFileSetting)
	}

	encrypted, err := m.encrypted(ctx)
	if err != nil || !encrypted || in.Plain {
		return err
	}
	return errPlainNewcomer
}

// refusePlain is the joining node's own check, because a node of 0.7.0 admits it.
func (o offer) refusePlain(plain bool) error {
	if o.Encrypted && !crypt.On() && !plain {
		return errPlainNewcomer
	}
	return nil
}

var errPlainNewcomer = control.Invalid("join", "the cluster is encrypted, but this node is not, and would get all mail "+
	"and keys: run 'trivet encryption key FILE', and join with --%s FILE, or else with --plain", encryption.KeyFileSetting)
