package identity

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// MaxDevices limits the devices of an account.
const MaxDevices = 50

// deviceLevel is the feature level from which devices exist.
const deviceLevel = 9

// Device is one installation of a public client, to which a user has granted access until it is
// revoked.
type Device struct {
	ID      int64     `json:"id" cbor:"-"`
	Account int64     `json:"-" cbor:"1,keyasint"`
	Name    string    `json:"name" cbor:"2,keyasint"`    // chosen by the user
	Program string    `json:"program" cbor:"3,keyasint"` // the client's name
	Client  string    `json:"-" cbor:"4,keyasint"`       // the client ID
	Scope   string    `json:"scope" cbor:"5,keyasint"`
	Remote  string    `json:"remote" cbor:"6,keyasint"` // IP address at the last refresh
	Created time.Time `json:"created" cbor:"-"`
	Used    time.Time `json:"used" cbor:"-"` // the last refresh

	Registration int64 `json:"-" cbor:"7,keyasint"` // [Client].ID
	AuthTime     int64 `json:"-" cbor:"8,keyasint"` // the user's login, in Unix seconds
}

// Devices lists the devices of an account, the oldest first.
func (s *Store) Devices(ctx context.Context, account int64) ([]Device, error) {
	return s.devices(ctx, "account_id = ? ORDER BY id", account)
}

// Device returns a device of an account; the zero value if there is none.
func (s *Store) Device(ctx context.Context, account, id int64) (Device, error) {
	return first(s.devices(ctx, "account_id = ? AND id = ?", account, id))
}

func (s *Store) devices(ctx context.Context, where string, args ...any) ([]Device, error) {
	return engine.List(ctx, s.engine, `SELECT id, account_id, name, program, client, scope, remote,
		created, used, registration, auth_time FROM oauth_device WHERE `+where,
		func(st *sqlite.Stmt) Device {
			return Device{st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnText(2), st.ColumnText(3),
				st.ColumnText(4), st.ColumnText(5), st.ColumnText(6), engine.Millis(st.ColumnInt64(7)),
				engine.Millis(st.ColumnInt64(8)), st.ColumnInt64(9), st.ColumnInt64(10)}
		}, args...)
}

type addDevice struct {
	Device  Device `cbor:"1,keyasint"`
	Code    []byte `cbor:"2,keyasint"`
	Session int64  `cbor:"3,keyasint"`
	Family  []byte `cbor:"4,keyasint"`
	Token   []byte `cbor:"5,keyasint"`
}

// AddDevice consumes an authorization code, given its hash and the web session in which the user
// consented, and returns the new device's ID and refresh token. It fails with KindNotFound if the
// code, the session or the client is gone, and with KindTooLarge above [MaxDevices].
func (s *Store) AddDevice(
	ctx context.Context, d Device, code [sha256.Size]byte, session int64,
) (id int64, token string, err error) {
	return s.AddDeviceWithProof(ctx, d, code, session, rand.Text())
}

// AddDeviceWithProof is like [Store.AddDevice], and lets [Store.DeviceOfProof] find the device. The
// proof is a secret that only the program has, such as its code together with its PKCE verifier.
func (s *Store) AddDeviceWithProof(
	ctx context.Context, d Device, code [sha256.Size]byte, session int64, proof string,
) (id int64, token string, err error) {
	family := familyOfProof(proof)
	token, hash := newSecret(family + ".")
	_, err = s.engine.Propose(ctx, kindAddDevice, nil,
		addDevice{d, code[:], session, digest(family), hash}, &id)
	return id, token, err
}

// DeviceOfProof returns the device that was added with a proof; the zero value if there is none.
func (s *Store) DeviceOfProof(ctx context.Context, proof string) (Device, error) {
	return first(s.devices(ctx, "family = ?", digest(familyOfProof(proof))))
}

func familyOfProof(proof string) string { return fmt.Sprintf("trivet_device_%.16X", digest(proof)) }

func applyAddDevice(t *engine.Tx, b addDevice) (any, error) {
	const op = "authorize the device"
	d := b.Device
	err := t.RefuseIf(engine.Fail(op, engine.KindTooLarge,
		fmt.Sprintf("an account can have %d devices; revoke one at /account/devices", MaxDevices)),
		"SELECT 1 FROM oauth_device WHERE account_id = ? LIMIT 1 OFFSET ?", d.Account, MaxDevices-1)
	if err != nil {
		return nil, err
	}
	err = t.ExecOr(engine.Fail(op, engine.KindNotFound, "the consent has lapsed; log in again"),
		`DELETE FROM web_pending WHERE hash = ?1 AND purpose = ?2 AND account_id = ?3
		AND EXISTS (SELECT 1 FROM account WHERE id = ?3 AND NOT disabled)
		AND EXISTS (SELECT 1 FROM web_session WHERE account_id = ?3 AND id = ?4)
		AND EXISTS (SELECT 1 FROM oauth_client WHERE id = ?5)`,
		b.Code, int(directory.PendingGrant), d.Account, b.Session, d.Registration)
	if err != nil {
		return nil, err
	}
	id := t.NewID()
	_, err = t.DB.Exec("INSERT INTO oauth_device VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, x'', ?)",
		id, d.Account, d.Name, d.Program, d.Client, d.Scope, d.Remote, t.At, t.At, d.Registration,
		d.AuthTime, b.Family, b.Token)
	return id, err
}

type revokeDevices struct {
	Account int64 `cbor:"1,keyasint"`
	ID      int64 `cbor:"2,keyasint"` // 0: all of the account
}

// RevokeDevices revokes one device of an account, or all if id is 0, and returns how many that
// were. With [directory.AllAccounts] it revokes everybody's.
func (s *Store) RevokeDevices(ctx context.Context, account, id int64) (revoked int, err error) {
	_, err = s.engine.Propose(ctx, kindRevokeDevices, nil, revokeDevices{account, id}, &revoked)
	return revoked, err
}

// applyRevokeDevices deletes one device, those of an account, or all. A restore revokes all, because
// the backup lacks later revocations. The devices of an account that is disabled here, or missing in
// LDAP, are only refused until it is enabled again.
func applyRevokeDevices(t *engine.Tx, b revokeDevices) (any, error) {
	directory.Revoke(t, b.Account)
	if b.Account == directory.AllAccounts {
		return t.DB.Exec("DELETE FROM oauth_device")
	}
	return t.DB.Exec("DELETE FROM oauth_device WHERE account_id = ? AND ? IN (0, id)", b.Account, b.ID)
}

// resetDevices revokes the devices and codes that were granted under an account's former login.
func resetDevices(t *engine.Tx, e directory.LoginReset) error {
	if t.Level < deviceLevel {
		return nil
	}
	_, err := t.DB.Exec("DELETE FROM web_pending WHERE account_id = ? AND purpose = ?",
		e.ID, int(directory.PendingGrant))
	if err == nil {
		_, err = applyRevokeDevices(t, revokeDevices{Account: e.ID})
	}
	return err
}

// forgetDevices revokes all devices of a restored state, which lacks the later revocations and the
// refresh tokens that the devices hold by now.
func forgetDevices(t *engine.Tx, _ *engine.StandingAlone) error { return t.Clear("oauth_device") }
