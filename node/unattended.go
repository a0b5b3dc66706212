package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"

	"trivet/auth"
	"trivet/format/textfile"
	"trivet/internal/auth/weak"
	"trivet/internal/base/textutil"
	"trivet/internal/feature/encryption"
	"trivet/internal/feature/founding"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/manifest"
	"trivet/storage"
)

// SetUpByPlan founds or joins a cluster in an empty directory, whose lock the caller must hold. It
// waits for other machines until ctx ends.
func SetUpByPlan(ctx context.Context, dir datadir.Dir, s config.Settings, log *slog.Logger, plan founding.Plan) error {
	source := encryption.Source{File: s.EncryptionKeyFile, Command: s.EncryptionKeyCommand}
	if err := encryption.Prepare(ctx, string(dir), source); err != nil {
		return err
	}

	policies, machine := s.CutSharedPolicies()
	found := func(partial datadir.Dir, s config.Settings) error {
		first, err := readInitialData(plan)
		if err != nil {
			return err
		}

		first.policies = policies
		log.Info("founding a cluster", "admin", plan.Admin, "hint", "'trivet domain dns "+first.domain+"' lists its DNS records")
		return bootstrapCluster(ctx, partial, first, s)
	}
	if !plan.Alone() {
		return cluster.Enter(ctx, dir, s, log, plan, found)
	}

	s = machine
	s.Node = cmp.Or(s.Node, config.NewNodeID())
	s.Hostname = cmp.Or(s.Hostname, config.Text("mail."+textutil.DomainOf(plan.Admin)))
	return dir.Install(s, func(partial datadir.Dir) error { return found(partial, s) })
}

// readInitialData reads the files that a plan names for the founding.
func readInitialData(plan founding.Plan) (initialData, error) {
	if plan.Admin == "" || plan.AdminPasswordFile == "" {
		return initialData{}, config.Usagef("the data directory is empty: to found a cluster, set admin and " +
			"admin-password-file (TRIVET_ADMIN, TRIVET_ADMIN_PASSWORD_FILE); to join one, set invitation-file")
	}

	verifier, err := readVerifier(plan.Admin, plan.AdminPasswordFile)
	if err != nil {
		return initialData{}, fmt.Errorf("admin-password-file: %w", err)
	}

	first := initialData{domain: textutil.DomainOf(plan.Admin), service: plan.ServiceName}
	first.admin.NewAccount = storage.NewAccount{Address: plan.Admin, Admin: true, Verifier: verifier}
	if plan.SettingsFile == "" {
		return first, nil
	}

	text, err := textfile.ReadFile(plan.SettingsFile)
	if err != nil {
		return initialData{}, fmt.Errorf("settings-file: %w", err)
	}
	first.settings = string(text)
	return first, nil
}

// readVerifier reads a password from a file, refuses a weak one, and derives the verifier to store.
func readVerifier(address, passwordFile string) (storage.Verifier, error) {
	password, err := founding.ReadSecret(passwordFile)
	if err != nil {
		return storage.Verifier{}, err
	}

	if err := weak.Check(password, address); err != nil {
		return storage.Verifier{}, err
	}
	return auth.NewVerifier(password)
}

// applySettings applies a settings text, and fails unless all of it has taken effect.
func (n *Node) applySettings(ctx context.Context, text string) error {
	request, _ := json.Marshal(manifest.Request{Text: text}) // a string always encodes
	result, err := n.operations()["settings.apply"](ctx, request)
	if err != nil {
		return fmt.Errorf("settings-file: %w", err)
	}

	if left := result.(manifest.Applied).Unapplied; len(left) > 0 {
		return fmt.Errorf("settings-file: cannot apply: %s", strings.Join(left, "; "))
	}
	return nil
}
