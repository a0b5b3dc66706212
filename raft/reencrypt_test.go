package raft

import (
	"bytes"
	"crypto/cipher"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	hraft "github.com/hashicorp/raft"
	"golang.org/x/crypto/chacha20poly1305"
)

var plainEntries entryFormat

func testCipher(seed byte) cipher.AEAD {
	c, _ := chacha20poly1305.NewX(bytes.Repeat([]byte{seed}, chacha20poly1305.KeySize))
	return c
}

const secretData = "a secret entry"

// logToReencrypt returns a plain log of several segments that begins at 50, with a term and a vote.
func logToReencrypt(t *testing.T) Config {
	cfg := Config{Dir: t.TempDir(), NodeID: "a", SegmentBytes: 4 << 10}
	err := offline("fill", cfg, func(_ Config, log *logStore) (err error) {
		for index := uint64(50); index <= 250 && err == nil; index++ {
			err = log.StoreLog(&hraft.Log{Index: index, Term: 7, Data: fmt.Append(nil, secretData, index)})
		}
		return errors.Join(err, log.SetUint64([]byte("CurrentTerm"), 7), log.SetUint64([]byte("LastVoteTerm"), 6),
			log.Set([]byte("LastVoteCand"), []byte("b")))
	})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// checkReencrypted returns an error unless the log is that of logToReencrypt.
func checkReencrypted(cfg Config) error {
	return offline("check", cfg, func(_ Config, log *logStore) error {
		first, _ := log.FirstIndex()
		term, _ := log.GetUint64([]byte("CurrentTerm"))
		voted, _ := log.GetUint64([]byte("LastVoteTerm"))
		candidate, _ := log.Get([]byte("LastVoteCand"))
		if got := fmt.Sprint(first, log.last.Load(), term, voted, candidate); got != "50 250 7 6 [98]" {
			return errors.New("first, last, term and vote: " + got)
		}

		for index := first; index <= 250; index++ {
			var e hraft.Log
			if err := log.GetLog(index, &e); err != nil || string(e.Data) != fmt.Sprint(secretData, index) || e.Term != 7 {
				return errors.Join(fmt.Errorf("entry %d is %q", index, e.Data), err)
			}
		}
		return nil
	})
}

func reveals(t *testing.T, dir string) (found bool) {
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		content, _ := os.ReadFile(path)
		found = found || bytes.Contains(content, []byte(secretData))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func noProgress(_, _ uint64) {}

func TestReencrypt(t *testing.T) {
	cfg := logToReencrypt(t)
	cfg.Cipher = testCipher(1)
	if err := errors.Join(Reencrypt(cfg, cfg.Cipher, noProgress), checkReencrypted(cfg)); err != nil || reveals(t, cfg.Dir) {
		t.Fatalf("the encrypted log is wrong or readable: %v", err)
	}

	for _, wrong := range []cipher.AEAD{nil, testCipher(2)} {
		other := cfg
		other.Cipher = wrong
		if err := Reencrypt(other, nil, noProgress); !errors.Is(err, ErrCorrupt) {
			t.Errorf("with a wrong cipher: %v, want %v", err, ErrCorrupt)
		}
	}

	err := Reencrypt(cfg, nil, noProgress)
	cfg.Cipher = nil
	if err := errors.Join(err, checkReencrypted(cfg)); err != nil || !reveals(t, cfg.Dir) {
		t.Fatalf("the decrypted log is wrong or encrypted: %v", err)
	}
}

// Each case is the directory as a killed process leaves it.
func TestReencryptResumes(t *testing.T) {
	for _, stage := range []string{copyPartial, copyComplete, copyMoving} {
		t.Run(stage, func(t *testing.T) {
			cfg, copied := logToReencrypt(t), logToReencrypt(t)
			cfg.Cipher = testCipher(1)
			staged := filepath.Join(cfg.Dir, stage)

			err := errors.Join(Reencrypt(copied, cfg.Cipher, noProgress), os.Rename(copied.Dir, staged))
			old, _ := filepath.Glob(filepath.Join(cfg.Dir, "*.wal"))
			fresh, _ := filepath.Glob(filepath.Join(staged, "*.wal"))
			switch stage {
			case copyPartial:
				err = errors.Join(err, os.Truncate(fresh[0], 100))
			case copyComplete:
				err = errors.Join(err, os.Remove(old[0]))
			case copyMoving:
				err = errors.Join(err, eachLogFile(cfg.Dir, func(name string) error { return os.Remove(filepath.Join(cfg.Dir, name)) }),
					os.Rename(fresh[0], filepath.Join(cfg.Dir, filepath.Base(fresh[0]))))
			}

			if err := errors.Join(err, Reencrypt(cfg, cfg.Cipher, noProgress), checkReencrypted(cfg)); err != nil {
				t.Fatal(err)
			}
			if left, _ := filepath.Glob(filepath.Join(cfg.Dir, "copy.*")); len(left) > 0 || reveals(t, cfg.Dir) {
				t.Errorf("plain entries or copies are left: %v", left)
			}
		})
	}
}

// A crash or a copy of the directory can lead to two entries with one index and term.
func TestEntriesNeverShareANonce(t *testing.T) {
	f := entryFormat{testCipher(1)}
	e := &hraft.Log{Index: 3, Term: 1, Data: []byte(secretData)}
	twice := f.encode([]*hraft.Log{e, e})
	if size := f.cipher.NonceSize(); bytes.Equal(twice[0].Data[:size], twice[1].Data[:size]) {
		t.Error("the nonce is used again")
	}
}
