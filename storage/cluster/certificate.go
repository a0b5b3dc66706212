package cluster

import (
	"context"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Limits of certificate files.
const (
	MaxCertificateName  = 500     // bytes
	MaxCertificateValue = 1 << 20 // bytes
	// maxCertificateLocks limits the locks that guard one change.
	maxCertificateLocks = 16
)

// CertificateFile is a file of the ACME client, without its content.
type CertificateFile struct {
	Name     string // a path with slashes
	Size     int64  // bytes
	Modified time.Time
}

// CertificateLock identifies one acquisition of a lock. A later acquisition has a greater Token.
type CertificateLock struct {
	Name  string `cbor:"1,keyasint"`
	Token uint64 `cbor:"2,keyasint"`
}

type (
	putCertificateFile struct {
		Name  string            `cbor:"1,keyasint"`
		Value []byte            `cbor:"2,keyasint"`
		Locks []CertificateLock `cbor:"3,keyasint,omitempty"`
	}
	deleteCertificateFiles struct {
		Name  string            `cbor:"1,keyasint"`
		Locks []CertificateLock `cbor:"2,keyasint,omitempty"`
	}
	lockCertificates struct {
		Name   string `cbor:"1,keyasint"`
		Holder string `cbor:"2,keyasint"`
		Life   int64  `cbor:"3,keyasint"`           // milliseconds from when it was decided
		Token  uint64 `cbor:"4,keyasint,omitempty"` // token of the lock to extend; 0: acquire the lock
	}
	unlockCertificates struct {
		Lock CertificateLock `cbor:"1,keyasint"`
	}
)

// PutCertificateFile creates or replaces a file. It fails with KindDenied if any of locks was lost.
func (s *Store) PutCertificateFile(
	ctx context.Context, name string, value []byte, locks []CertificateLock,
) error {
	if name == "" || len(name) > MaxCertificateName || len(value) > MaxCertificateValue ||
		len(locks) > maxCertificateLocks {
		return engine.Fail("put certificate file "+engine.Quote(name), engine.KindTooLarge,
			"the name must have 1 to 500 bytes, and the value at most 1 MiB")
	}
	return s.engine.Decide(ctx, kindPutCertificateFile, putCertificateFile{name, value, locks})
}

// DeleteCertificateFiles deletes the file name and all files below it. It fails with KindDenied if
// any of locks was lost.
func (s *Store) DeleteCertificateFiles(
	ctx context.Context, name string, locks []CertificateLock,
) error {
	return s.engine.Decide(ctx, kindDeleteCertificateFiles, deleteCertificateFiles{name, locks})
}

// CertificateFile returns a file's content, or an error of KindNotFound. Some files are private
// keys, meant only for the ACME client and TLS.
func (s *Store) CertificateFile(ctx context.Context, name string) ([]byte, error) {
	var value []byte
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		found, err := c.Row("SELECT value FROM certificate_file WHERE name = ?",
			func(st *sqlite.Stmt) { value = engine.ColumnBytes(st, 0) }, name)
		if err == nil && !found {
			err = engine.Fail("read certificate file "+engine.Quote(name), engine.KindNotFound, "")
		}
		return err
	})
	return value, engine.ReadError("read certificate file", err)
}

// CertificateFiles lists the file name and the files below it, sorted. An empty name lists all.
func (s *Store) CertificateFiles(ctx context.Context, name string) ([]CertificateFile, error) {
	return engine.List(ctx, s.engine,
		`SELECT name, length(value), modified FROM certificate_file WHERE ?1 = ''
		OR name = ?1 OR (name > ?1 || '/' AND name < ?1 || '0') ORDER BY name`,
		func(st *sqlite.Stmt) CertificateFile {
			return CertificateFile{st.ColumnText(0), st.ColumnInt64(1),
				time.UnixMilli(st.ColumnInt64(2))}
		}, strings.TrimSuffix(name, "/"))
}

// LockCertificates acquires a lock for the duration life. If the lock is held, it fails with
// KindExists and names the holder. The holder must extend the lock before it expires.
func (s *Store) LockCertificates(
	ctx context.Context, name, holder string, life time.Duration,
) (CertificateLock, error) {
	if name == "" || len(name) > MaxCertificateName || len(holder) > MaxCertificateName {
		return CertificateLock{}, engine.Fail("lock "+engine.Quote(name), engine.KindTooLarge,
			"the name must have 1 to 500 bytes")
	}
	lock := CertificateLock{Name: name}
	_, err := s.engine.Propose(ctx, kindLockCertificates, nil,
		lockCertificates{name, holder, life.Milliseconds(), 0}, &lock.Token)
	return lock, err
}

// ExtendCertificateLock makes a lock expire life from now. It fails with KindDenied if the lock was
// lost.
func (s *Store) ExtendCertificateLock(
	ctx context.Context, lock CertificateLock, life time.Duration,
) error {
	return s.engine.Decide(ctx, kindLockCertificates,
		lockCertificates{lock.Name, "", life.Milliseconds(), lock.Token})
}

// UnlockCertificates releases a lock. It does nothing if the lock was lost.
func (s *Store) UnlockCertificates(ctx context.Context, lock CertificateLock) error {
	return s.engine.Decide(ctx, kindUnlockCertificates, unlockCertificates{lock})
}

// checkLocks fails if another holder has acquired any of locks.
func checkLocks(t *engine.Tx, locks []CertificateLock) error {
	for _, l := range locks {
		found, err := t.DB.Row("SELECT 1 FROM certificate_lock WHERE name = ? AND token = ?",
			func(*sqlite.Stmt) {}, l.Name, int64(l.Token))
		if err != nil {
			return err
		}
		if !found {
			return engine.Fail("change certificates", engine.KindDenied,
				"the lock "+engine.Quote(l.Name)+" was lost")
		}
	}
	return nil
}

func applyPutCertificateFile(t *engine.Tx, b putCertificateFile) (any, error) {
	if err := checkLocks(t, b.Locks); err != nil {
		return nil, err
	}
	_, err := t.DB.Exec(`INSERT INTO certificate_file (name, value, modified) VALUES (?, ?, ?)
		ON CONFLICT (name) DO UPDATE SET value = excluded.value, modified = excluded.modified`,
		b.Name, b.Value, t.At)
	return nil, err
}

func applyDeleteCertificateFiles(t *engine.Tx, b deleteCertificateFiles) (any, error) {
	if err := checkLocks(t, b.Locks); err != nil {
		return nil, err
	}
	_, err := t.DB.Exec(
		"DELETE FROM certificate_file WHERE name = ?1 OR (name > ?1 || '/' AND name < ?1 || '0')",
		b.Name)
	return nil, err
}

// applyLockCertificates acquires a free lock or extends a held one. Expiry is judged by the
// requester's clock. A wrong clock may take a lock early, which the fencing token makes safe.
func applyLockCertificates(t *engine.Tx, b lockCertificates) (any, error) {
	var token, expires int64
	var holder string
	found, err := t.DB.Row("SELECT token, holder, expires FROM certificate_lock WHERE name = ?",
		func(st *sqlite.Stmt) {
			token, holder, expires = st.ColumnInt64(0), st.ColumnText(1), st.ColumnInt64(2)
		}, b.Name)
	switch {
	case err != nil:
		return nil, err
	case b.Token != 0 && (!found || uint64(token) != b.Token):
		return nil,
			engine.Fail("extend lock "+engine.Quote(b.Name), engine.KindDenied, "the lock was lost")
	case b.Token != 0:
		_, err := t.DB.Exec("UPDATE certificate_lock SET expires = ? WHERE name = ?",
			t.At+b.Life, b.Name)
		return b.Token, err
	case found && expires > t.At:
		return nil,
			engine.Fail("lock "+engine.Quote(b.Name), engine.KindExists, "the lock is held by "+holder)
	}
	_, err = t.DB.Exec(`INSERT INTO certificate_lock (name, token, holder, expires)
		VALUES (?, ?, ?, ?)
		ON CONFLICT (name) DO UPDATE SET token = excluded.token, holder = excluded.holder,
		expires = excluded.expires`,
		b.Name, int64(t.Index), b.Holder, t.At+b.Life)
	return t.Index, err
}

func applyUnlockCertificates(t *engine.Tx, b unlockCertificates) (any, error) {
	_, err := t.DB.Exec("DELETE FROM certificate_lock WHERE name = ? AND token = ?",
		b.Lock.Name, int64(b.Lock.Token))
	return nil, err
}
