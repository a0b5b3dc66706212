package crypt

import (
	"bytes"
	"crypto/aes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"

	reference "golang.org/x/crypto/xts"
	"pgregory.net/rapid"
)

func use(t testing.TB, k *Key) {
	Use(k)
	t.Cleanup(func() { Use(Plain) })
}

func create(t testing.TB, path string) File {
	t.Helper()
	f, err := OpenFile(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func TestXTSIsTheStandard(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.SliceOfN(rapid.Byte(), xtsKeySize, xtsKeySize).Draw(t, "key")
		unit := rapid.Int64Range(0, 1<<40).Draw(t, "unit")
		const blocks = 3 * unitSize / blockSize
		from := rapid.IntRange(0, blocks).Draw(t, "from") * blockSize
		to := rapid.IntRange(from/blockSize, blocks).Draw(t, "to") * blockSize
		plain := bytes.Repeat(key[:48], blocks/3)
		want := make([]byte, len(plain))
		for i := range 3 {
			part := plain[i*unitSize:][:unitSize]
			must(reference.NewCipher(aes.NewCipher, key)).Encrypt(want[i*unitSize:], part, uint64(unit)+uint64(i))
		}
		got, offset := bytes.Clone(plain[from:to]), unit*unitSize+int64(from)
		newXTS(key).encrypt(got, offset)
		if !bytes.Equal(got, want[from:to]) {
			t.Fatal("the ciphertext differs from that of golang.org/x/crypto/xts")
		}
		newXTS(key).decrypt(got, offset)
		if !bytes.Equal(got, plain[from:to]) {
			t.Fatal("decryption does not give the plaintext")
		}
	})
}

func BenchmarkXTS(b *testing.B) {
	key, page := random(xtsKeySize), random(unitSize)
	ours, theirs := newXTS(key), must(reference.NewCipher(aes.NewCipher, key))
	for name, encrypt := range map[string]func(){
		"crypt":    func() { ours.encrypt(page, 0) },
		"x/crypto": func() { theirs.Encrypt(page, page, 0) },
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(unitSize)
			for b.Loop() {
				encrypt()
			}
		})
	}
}

// An encrypted file answers as an ordinary one does.
func TestFileModel(t *testing.T) {
	use(t, NewKey())
	dir := t.TempDir()
	position := rapid.OneOf(rapid.IntRange(0, 70), rapid.IntRange(0, 3*unitSize), rapid.IntRange(0, 2*bufferSize+99))
	rapid.Check(t, func(t *rapid.T) {
		path := filepath.Join(dir, "encrypted")
		f := must(OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC))
		model := must(os.Create(filepath.Join(dir, "plain")))
		defer model.Close()
		defer func() { f.Close() }()
		both := func(do func(File) (int64, error)) {
			got, err := do(f)
			want, wantErr := do(model)
			if got != want || err != wantErr {
				t.Fatalf("got %d, %v; want %d, %v", got, err, want, wantErr)
			}
		}
		transfer := func(n int, err error) (int64, error) { return int64(n), err }
		t.Repeat(map[string]func(*rapid.T){
			"write at": func(t *rapid.T) {
				data, at := random(position.Draw(t, "size")), int64(position.Draw(t, "at"))
				both(func(f File) (int64, error) { return transfer(f.WriteAt(data, at)) })
			},
			"append": func(t *rapid.T) {
				data := random(position.Draw(t, "size"))
				both(func(f File) (int64, error) { return f.Seek(0, io.SeekEnd) })
				both(func(f File) (int64, error) { return transfer(f.Write(data)) })
			},
			"truncate": func(t *rapid.T) {
				size := int64(position.Draw(t, "size"))
				both(func(f File) (int64, error) { return 0, f.Truncate(size) })
			},
			"read at": func(t *rapid.T) {
				size, at := position.Draw(t, "size"), int64(position.Draw(t, "at"))
				var read [][]byte
				both(func(f File) (int64, error) {
					data := make([]byte, size)
					n, err := f.ReadAt(data, at)
					read = append(read, data[:n])
					return transfer(n, err)
				})
				if !bytes.Equal(read[0], read[1]) {
					t.Fatal("the bytes differ")
				}
			},
			"": func(t *rapid.T) {
				both(func(f File) (int64, error) { return must(f.Stat()).Size(), nil })
				if !bytes.Equal(must(ReadFile(path)), must(os.ReadFile(model.Name()))) {
					t.Fatal("a new descriptor finds other content")
				}
			},
			"reopen": func(*rapid.T) {
				f.Close()
				f = must(OpenFile(path, os.O_RDWR))
			},
		})
	})
}

// A write that reaches the disk in part leaves each sector old or new, as in a plain file.
func TestTornWrite(t *testing.T) {
	use(t, NewKey())
	path := filepath.Join(t.TempDir(), "file")
	const sector, size = 512, 4 * unitSize
	rapid.Check(t, func(t *rapid.T) {
		f := must(OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC))
		defer f.Close()
		want := make([]byte, size)
		copy(want, random(rapid.IntRange(0, size).Draw(t, "written")))
		must(f.WriteAt(bytes.TrimRight(want, "\x00"), 0))
		must(0, f.Truncate(size))
		stored := must(os.ReadFile(path))
		at := rapid.IntRange(0, size).Draw(t, "at")
		must(f.WriteAt(random(rapid.IntRange(0, size-at).Draw(t, "length")), int64(at)))
		newStored, newContent := must(os.ReadFile(path)), must(ReadFile(path))
		for offset := 0; offset < size; offset += sector {
			if rapid.Bool().Draw(t, "arrives") {
				copy(stored[headerSize+offset:][:sector], newStored[headerSize+offset:])
				copy(want[offset:][:sector], newContent[offset:])
			}
		}
		must(0, os.WriteFile(path, stored, 0o600))
		if !bytes.Equal(must(ReadFile(path)), want) {
			t.Fatal("a sector is neither old nor new")
		}
	})
}

// memoryFile is a file that the race detector can watch.
type memoryFile []byte

func (m memoryFile) ReadAt(p []byte, offset int64) (int, error)  { return copy(p, m[offset:]), nil }
func (m memoryFile) WriteAt(p []byte, offset int64) (int, error) { return copy(m[offset:], p), nil }

// A WAL's frames end in the middle of a block, which the next frame writes again.
func TestReadBesideAppend(t *testing.T) {
	const size, records = 24, 3000
	c, file := Ephemeral(), make(memoryFile, size*records)
	record := func(n int) []byte { return bytes.Repeat([]byte{byte(n)}, size) }
	written := make(chan int, records)
	var reading sync.WaitGroup
	reading.Go(func() {
		got := make([]byte, size)
		for n := range written {
			if _, err := c.ReadAt(file, got, int64(n*size)); err != nil || !bytes.Equal(got, record(n)) {
				t.Errorf("record %d: %x, %v", n, got, err)
			}
		}
	})
	for n := range records {
		must(c.WriteAt(file, record(n), int64(n*size)))
		written <- n
	}
	close(written)
	reading.Wait()
}

func TestStoredBytesRevealNothing(t *testing.T) {
	use(t, NewKey())
	dir, content := t.TempDir(), bytes.Repeat([]byte("sixteen bytes .."), 1000)
	seen := map[[blockSize]byte]bool{[blockSize]byte(content): true}
	for _, f := range []File{create(t, filepath.Join(dir, "a")), create(t, filepath.Join(dir, "b")),
		must(CreateTemp(dir, "")), must(Spool(dir, "")), must(Spool(dir, ""))} {
		must(f.Write(content))
		e, stored := f.(*encrypted), make([]byte, len(content))
		must(e.raw.ReadAt(stored, e.cipher.start))
		for ; len(stored) > 0; stored = stored[blockSize:] {
			if seen[[blockSize]byte(stored)] {
				t.Fatalf("%s repeats the plaintext or an earlier block", f.Name())
			}
			seen[[blockSize]byte(stored)] = true
		}
		f.Close()
	}
	if left := must(os.ReadDir(dir)); len(left) != 3 {
		t.Errorf("spools have names: %v", left)
	}
}

func TestFilesOfOthers(t *testing.T) {
	dir := t.TempDir()
	plain, foreign, lost := filepath.Join(dir, "plain"), filepath.Join(dir, "foreign"), filepath.Join(dir, "lost")
	must(0, WriteFile(plain, []byte("text")))
	must(0, NewKey().Replace(foreign, bytes.NewReader([]byte("text"))))
	must(0, os.WriteFile(lost, append(make([]byte, headerSize), "remains"...), 0o600))
	if _, ordinary := create(t, plain).(*os.File); !ordinary {
		t.Error("without a key, a file must be an ordinary one")
	}
	use(t, NewKey())
	if text, err := ReadFile(plain); string(text) != "text" {
		t.Errorf("read a plain file: %q, %v", text, err)
	}
	if _, err := OpenFile(plain, os.O_WRONLY|os.O_APPEND); !errors.Is(err, ErrPlain) {
		t.Errorf("append to a plain file: %v", err)
	}
	if _, err := Open(foreign); !errors.Is(err, ErrOtherKey) {
		t.Errorf("read with another key: %v", err)
	}
	for _, line := range []string{"one\n", "two\n"} {
		f := must(OpenFile(lost, os.O_WRONLY|os.O_APPEND))
		must(io.WriteString(f, line))
		f.Close()
	}
	if text := must(ReadFile(lost)); string(text) != "one\ntwo\n" || SizeOf(lost, must(os.Stat(lost))) != 8 {
		t.Errorf("append after the header was lost: %q", text)
	}
}

func TestWrap(t *testing.T) {
	master, data := NewKey(), NewKey()
	wrapped := master.Wrap(data)
	if got, ok := master.Unwrap(wrapped); !ok || *got != *data || bytes.Contains(wrapped, data.secret[:]) {
		t.Error("the key does not come back, or is visible")
	}
	if _, ok := NewKey().Unwrap(wrapped); ok {
		t.Error("another key unwraps it")
	}
	if _, ok := master.Unwrap(wrapped[:9]); ok {
		t.Error("a part unwraps")
	}
}
