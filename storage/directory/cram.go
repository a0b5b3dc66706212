package directory

import (
	"context"
	"net/netip"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/storage/engine"
)

// CRAMNetworksLevel is the feature level from which an account with CRAM-MD5 can have networks of its own.
const CRAMNetworksLevel = 21

// CRAMHolder is an enabled account that has CRAM-MD5 switched on.
type CRAMHolder struct {
	AccountID int64
	Address   string
	Networks  []netip.Prefix // from which its devices connect; empty if none were named
}

// CRAMHolders lists the enabled accounts that have CRAM-MD5 switched on. The caller must not change the result.
func (s *Store) CRAMHolders(ctx context.Context) ([]CRAMHolder, error) {
	return memo.Get(&s.cram, s.generation.Load(), struct{}{}, func() ([]CRAMHolder, error) {
		return engine.List(ctx, s.engine, `SELECT id, address, networks FROM cram_secret JOIN account ON id = account_id
			WHERE NOT disabled ORDER BY address`, readCRAMHolder)
	})
}

func readCRAMHolder(st *sqlite.Stmt) CRAMHolder {
	h := CRAMHolder{AccountID: st.ColumnInt64(0), Address: st.ColumnText(1)}
	for text := range strings.FieldsSeq(st.ColumnText(2)) {
		if network, err := netip.ParsePrefix(text); err == nil {
			h.Networks = append(h.Networks, network)
		}
	}
	return h
}

// SetPasswordCRAM is like SetPassword but enables CRAM-MD5 with the given secret. Without networks, the
// account keeps those that it has.
func (s *Store) SetPasswordCRAM(ctx context.Context, address string, v Verifier, secret []byte, networks ...netip.Prefix) error {
	var texts []string
	for _, network := range networks {
		texts = append(texts, network.String())
	}

	return DecideFor(ctx, s.engine, kindSetPassword, address, func(a string) any {
		return setPassword{a, v, secret, strings.Join(texts, " ")}
	})
}

// setCRAM stores an account's CRAM-MD5 secret, if there is one, and any new networks.
func setCRAM(t *engine.Tx, account int64, secret []byte, networks string) error {
	if len(secret) == 0 {
		return nil
	}

	_, err := t.DB.Exec(`INSERT INTO cram_secret (account_id, secret, networks) VALUES (?1, ?2, ?3)
		ON CONFLICT DO UPDATE SET secret = ?2, networks = iif(?3 = '', networks, ?3)`, account, secret, networks)
	return err
}
