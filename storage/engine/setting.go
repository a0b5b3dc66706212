package engine

import (
	"context"
	"crypto/sha256"

	"zombiezen.com/go/sqlite"
)

// Limits of settings.
const (
	MaxSettingName  = 200     // bytes
	MaxSettingValue = 1 << 20 // bytes
)

type (
	setSetting struct {
		Name  string `cbor:"1,keyasint"`
		Value []byte `cbor:"2,keyasint"`
	}
)

// Setting returns the value of a cluster-wide setting, or KindNotFound. Some values are secrets, so
// no SQL view exposes settings.
func (e *Engine) Setting(ctx context.Context, name string) ([]byte, error) {
	var value []byte
	err := e.Read(ctx, func(c *Conn) error {
		found, err := c.Row("SELECT value FROM setting WHERE name = ?", func(st *sqlite.Stmt) {
			value = ColumnBytes(st, 0)
		}, name)
		if err == nil && !found {
			err = Fail("read setting "+Quote(name), KindNotFound, "")
		}
		return err
	})
	return value, ReadError("read setting", err)
}

// SetSetting sets a cluster-wide setting.
func (e *Engine) SetSetting(ctx context.Context, name string, value []byte) error {
	if name == "" || len(name) > MaxSettingName || len(value) > MaxSettingValue {
		return Fail("set "+Quote(name), KindTooLarge,
			"a name has 1 to 200 bytes, a value at most 1 MiB")
	}
	return e.Decide(ctx, kindSetSetting, setSetting{name, value})
}

// InitSetting is like SetSetting for a value that the first node to need it generates. Of
// concurrent calls on several nodes only one takes effect, so callers must read the value back.
func (e *Engine) InitSetting(ctx context.Context, name string, value []byte) error {
	if name == "" || len(name) > MaxSettingName || len(value) > MaxSettingValue {
		return Fail("set "+Quote(name), KindTooLarge,
			"a name has 1 to 200 bytes, a value at most 1 MiB")
	}

	request := sha256.Sum256([]byte("init setting " + name))
	_, err := e.Propose(ctx, kindSetSetting, request[:], setSetting{name, value}, nil)
	return err
}

// SettingSet is emitted before a setting is written.
type SettingSet struct{ Name string }

func applySetSetting(t *Tx, b setSetting) (any, error) {
	if err := Emit(t, SettingSet{b.Name}); err != nil {
		return nil, err
	}
	_, err := t.DB.Exec(`INSERT INTO setting (name, value) VALUES (?, ?)
		ON CONFLICT (name) DO UPDATE SET value = excluded.value`, b.Name, b.Value)
	return nil, err
}
