package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"trivet/internal/feature"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/storage"
	"trivet/storage/engine"
)

// logins names who may be affected because logins need TLS, and mechanisms are offered only where they work.
func (t *trial) logins(ctx context.Context, original datadir.Dir) error {
	s := config.Default()
	t.report("the listener proxy was not checked", s.ReadFile(original.SettingsFile()))
	if s.Listen[config.ListenProxy] != "" {
		t.lines = append(t.lines, "the listener proxy has no TLS, so it now refuses logins from other machines; "+
			"use proxy-tls, or register each device with 'trivet device add'")
	}

	return errors.Join(
		t.nameAccounts(ctx, "logins without TLS are now refused, except on loopback. Which clients lack it was not recorded: "+
			"after the upgrade, 'trivet doctor' names them. Mail clients log in from other machines as",
			`SELECT DISTINCT address FROM journal WHERE kind = ? AND outcome = 'success' AND service IN ('smtp', 'imap', 'pop3', 'sieve')
			AND remote NOT LIKE '127.%' AND remote <> '::1' ORDER BY 1`, int64(storage.JournalLogin)),
		t.nameAccounts(ctx, "unless the policy cram-md5-networks names your old devices, set it: CRAM-MD5 is no longer offered to everybody. It is on for",
			"SELECT address FROM cram_secret JOIN account ON id = account_id WHERE NOT disabled ORDER BY 1"),
		t.nameAccounts(ctx, "unless the policy hide-scram is set, it is now on; set clients that insist on SCRAM to PLAIN while there are imported hashes, as of",
			"SELECT address FROM imported_password JOIN account ON id = account_id WHERE NOT disabled ORDER BY 1"))
}

// nameAccounts adds a line that ends with the addresses of a query, if there are any.
func (t *trial) nameAccounts(ctx context.Context, text, query string, args ...any) error {
	addresses, err := feature.Query(ctx, t.store, query, engine.FirstText, args...)
	if err != nil || len(addresses) == 0 {
		return err
	}

	const most = 20
	if len(addresses) > most {
		addresses = append(addresses[:most], fmt.Sprintf("and %d more", len(addresses)-most))
	}
	t.lines = append(t.lines, text+" "+strings.Join(addresses, ", "))
	return nil
}
