// Package state holds the log commands of assistants, and the table of their calls.
package state

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"

	"trivet/internal/auth/oauth"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/identity"
)

// assistantLevel is the feature level from which assistants can be allowed.
const assistantLevel = 16

// TokenPrefix begins the tokens of [Store.AddToken].
const TokenPrefix = "trivet_mcp_"

// Store allows assistants, makes tokens for them, and records their calls.
type Store struct{ engine *engine.Engine }

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	s := &Store{e}
	e.Register(engine.Part{
		Schema:    schema,
		Tables:    []engine.Table{{Rank: 1020, Name: "assistant_call", Key: "id", OfAccount: true, Transient: true}},
		Commands:  commands,
		Triggers:  []engine.Trigger{engine.On(eraseAddress)},
		Housekeep: s.forgetRevoked,
	})
	return s
}

var schema = []engine.Step{{Version: 50, Piece: 1020, SQL: []string{
	// The fields of Call. assistant is an id of oauth_device.
	`CREATE TABLE assistant_call (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, assistant INTEGER NOT NULL,
	at INTEGER NOT NULL, tool TEXT NOT NULL, arguments TEXT NOT NULL, failed INTEGER NOT NULL) STRICT`,
	`CREATE INDEX assistant_call_of ON assistant_call (account_id, assistant, id)`,
}}}

var (
	commands engine.Commands

	kindAllow    = engine.Declare(&commands, 1020, applyAllow).Since(assistantLevel).Changing(directory.Changed)
	kindAddToken = engine.Declare(&commands, 1021, applyAddToken).Since(assistantLevel)
	// The calls are bounded, and reading should work on a full disk.
	kindRecord      = engine.Declare(&commands, 1022, applyRecord).Since(assistantLevel).Freeing()
	kindForgetCalls = engine.Declare(&commands, 1023, applyForgetCalls).Since(assistantLevel).Freeing()
)

type allowAssistants struct {
	Redirects string `cbor:"1,keyasint"`
}

// Allow adds the client [oauth.AssistantClient], unless it exists.
func (s *Store) Allow(ctx context.Context) error {
	return s.engine.Decide(ctx, kindAllow, allowAssistants{strings.Join(oauth.LoopbackRedirects, " ")})
}

func applyAllow(t *engine.Tx, b allowAssistants) (any, error) {
	return t.DB.Exec("INSERT OR IGNORE INTO oauth_client (name, id, redirects, hash, mail) VALUES (?, ?, ?, x'', 0)",
		oauth.AssistantClient, t.NewID(), b.Redirects)
}

type addAssistantToken struct {
	Account int64  `cbor:"1,keyasint"`
	Name    string `cbor:"2,keyasint"`
	Scope   string `cbor:"3,keyasint"`
	Hash    []byte `cbor:"4,keyasint"`
}

// AddToken adds a device that [identity.Store.DeviceOf] finds by the returned token. It has no client
// ID, so no endpoint of OAuth accepts the token.
func (s *Store) AddToken(ctx context.Context, account int64, name, scope string) (id int64, token string, err error) {
	token = TokenPrefix + rand.Text()
	hash := sha256.Sum256([]byte(token))

	_, err = s.engine.Propose(ctx, kindAddToken, nil, addAssistantToken{account, name, scope, hash[:]}, &id)
	return id, token, err
}

func applyAddToken(t *engine.Tx, b addAssistantToken) (any, error) {
	const op = "add the assistant"
	full := engine.Fail(op, engine.KindTooLarge,
		fmt.Sprintf("an account can have %d devices and assistants; revoke one", identity.MaxDevices))
	err := t.RefuseIf(full, "SELECT 1 FROM oauth_device WHERE account_id = ? LIMIT 1 OFFSET ?", b.Account, identity.MaxDevices-1)
	if err != nil {
		return nil, err
	}

	err = t.RefuseIf(engine.Fail(op, engine.KindInvalid, "choose a person's account that is enabled"),
		"SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM account WHERE id = ? AND NOT disabled AND NOT service)", b.Account)
	if err != nil {
		return nil, err
	}

	id := t.NewID()
	return id, t.ExecOr(engine.Fail(op, engine.KindInvalid, "assistants are off; run 'trivet assistant on'"),
		`INSERT INTO oauth_device (id, account_id, name, scope, family, created, used, registration,
			program, client, remote, auth_time, last_token, successors)
		SELECT ?, ?, ?, ?, ?, ?, ?, id, '', '', '', 0, x'', x'' FROM oauth_client WHERE name = ?`,
		id, b.Account, b.Name, b.Scope, b.Hash, t.At, t.At, oauth.AssistantClient)
}
