package encryption

import (
	"bytes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"trivet/internal/base/crypt"
)

func TestSpellingsOfAKey(t *testing.T) {
	secret := bytes.Repeat([]byte{0xfb, 0xff, '\n', 7}, 8)
	standard := base64.StdEncoding.EncodeToString(secret)
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(standard + "\r\n")
	wrapped := crypt.KeyOf([crypt.KeySize]byte(secret)).Wrap(crypt.NewKey())
	for _, text := range []string{
		string(secret), standard, standard + "\n", "\ufeff" + standard + "\r\n\r\n", " " + standard[:20] + "\n" + standard[20:],
		utf16, base64.RawURLEncoding.EncodeToString(secret), hex.EncodeToString(secret) + "\n",
		strings.ToUpper(hex.EncodeToString(secret)),
	} {
		if key, err := parseKey([]byte(text)); err != nil {
			t.Errorf("%q: %v", text, err)
		} else if _, same := key.Unwrap(wrapped); !same {
			t.Errorf("%q is another key", text)
		}
	}
	for _, text := range []string{
		"", "\n", "password", "thirty-two letters, as in a key.", "thirty-one letters and line end\n",
		"zweiunddreißig Bytes als Text!\n", hex.EncodeToString(secret[:16]), standard + standard, string(secret[:31]),
	} {
		if _, err := parseKey([]byte(text)); err == nil {
			t.Errorf("%q passes as a key", text)
		}
	}
}

func FuzzParseKey(f *testing.F) {
	f.Add(NewMasterKey())
	f.Fuzz(func(t *testing.T, text []byte) {
		if key, err := parseKey(text); (key == nil) == (err == nil) || err == nil && len(text) < crypt.KeySize {
			t.Errorf("%q: %v", text, err)
		}
	})
}

// stoppedNode returns a directory with files of several kinds, one of them on "another disk".
func stoppedNode(t *testing.T) (c Conversion, files map[string][]byte) {
	c = Conversion{Dir: t.TempDir(), Source: Source{File: filepath.Join(t.TempDir(), "key")},
		CheckLog: func(cipher.AEAD) error { return nil },
		Log:      func(_, _ cipher.AEAD) error { return nil }, Progress: func(_, _ int64) {}}
	err := errors.Join(os.WriteFile(c.Source.File, NewMasterKey(), 0o600), os.Mkdir(c.Dir+"/state", 0o700),
		os.Symlink(t.TempDir(), c.Dir+"/state/packs"))
	files = map[string][]byte{}
	for name, size := range map[string]int{"state/mail.db": 80_000, "state/mail.db-wal": 32 + 4120,
		"state/packs/1.db": 40_000, "local/search/0-1.seg": 1, "cluster/node.key": 227} {
		files[name] = bytes.Repeat([]byte("s"), size)
		path := filepath.Join(c.Dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, files[name], 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return c, files
}

// dies reports whether a conversion ended at its nth step, without any clean-up.
func dies(t *testing.T, c Conversion, n int, run func(Conversion) (Converted, error)) (died bool) {
	step := func() {
		if n--; n < 0 {
			died = true
			panic("killed")
		}
	}
	c.Progress = func(_, _ int64) { step() }
	c.Log = func(_, _ cipher.AEAD) error { step(); return nil }
	defer func() {
		if died {
			recover()
		}
	}()
	if _, err := run(c); err != nil {
		t.Fatal(err)
	}
	return false
}

// A conversion is killed at each of its steps, and goes on in each direction.
func TestConversionResumes(t *testing.T) {
	enable := func(c Conversion) (Converted, error) { return c.Enable(t.Context()) }
	disable := func(c Conversion) (Converted, error) { return c.Disable(t.Context()) }
	run := map[State]func(Conversion) (Converted, error){On: enable, Off: disable}
	for _, way := range [][2]State{{On, On}, {On, Off}, {Off, On}, {Off, Off}} {
		for step := 0; ; step++ {
			c, files := stoppedNode(t)
			if way[0] == Off {
				dies(t, c, 1<<20, enable)
			}
			if !dies(t, c, step, run[way[0]]) {
				if step < len(files) {
					t.Fatalf("%v has only %d steps", way, step)
				}
				break
			}
			if err := Open(t.Context(), c.Dir, c.Source); err == nil {
				t.Fatalf("%v, step %d: the node would start", way, step)
			}
			if done, err := run[way[1]](c); err != nil || done.State != way[1] || len(done.Left) > 0 {
				t.Fatalf("%v, step %d: %+v, %v", way, step, done, err)
			}
			checkFiles(t, c, files, way[1])
		}
	}
}

func checkFiles(t *testing.T, c Conversion, files map[string][]byte, want State) {
	t.Helper()
	k, data, err := c.keys(t.Context())
	if err != nil || k.State != want {
		t.Fatalf("the state is %s, %v", k.State, err)
	}
	for name, content := range files {
		path := filepath.Join(c.Dir, name)
		f, err := data.OpenFile(path, os.O_RDONLY)
		if err != nil {
			t.Fatal(err)
		}
		got, _ := io.ReadAll(f)
		f.Close()
		_, leftover := os.Stat(path + crypt.Unfinished)
		if !bytes.Equal(got, content) || isEncrypted(path) != (want == On) || leftover == nil {
			t.Errorf("%s is not whole, not %s, or has a leftover", name, want)
		}
	}
}
