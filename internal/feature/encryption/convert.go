package encryption

import (
	"context"
	"crypto/cipher"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"trivet/internal/base/crypt"
	"trivet/internal/base/durable"
	"trivet/internal/storage/reserve"
)

// Conversion encrypts or decrypts the files of a stopped node, whose lock the caller holds. Each file is
// replaced atomically and tells whether it is encrypted, so an interrupted conversion can go on in
// either direction.
type Conversion struct {
	Dir    string
	Source Source
	// CheckLog reads the Raft log, and Log rewrites it. The cipher to may be nil.
	CheckLog func(from cipher.AEAD) error
	Log      func(from, to cipher.AEAD) error
	// Progress is called often, with bytes of the files.
	Progress func(done, of int64)
}

// Converted is the result of a [Conversion].
type Converted struct {
	State State `json:"state"`
	Files int   `json:"files"` // that this run has converted
	Bytes int64 `json:"bytes"`
	// Left names what is in the data directory but is not the node's own, and so was not converted.
	Left []string `json:"left"`
}

// Enable encrypts the node.
func (c Conversion) Enable(ctx context.Context) (Converted, error) { return c.reach(ctx, On) }

// Disable decrypts the node.
func (c Conversion) Disable(ctx context.Context) (Converted, error) { return c.reach(ctx, Off) }

func (c Conversion) reach(ctx context.Context, goal State) (done Converted, err error) {
	unlock, err := lockKeyring(c.Dir)
	if err != nil {
		return done, err
	}
	defer unlock()
	done.State = goal
	if done.Left, err = foreignFiles(c.Dir); err != nil {
		return done, err
	}
	if state, err := StateOf(c.Dir); err != nil || state == Off && goal == Off {
		return done, err
	}
	k, data, err := c.keys(ctx)
	if err != nil || k.State == goal {
		return done, err
	}
	if k.settled() { // a damaged log would stop the conversion halfway
		if err := c.CheckLog(LogCipher(data)); err != nil {
			return done, fmt.Errorf("%w; nothing was converted; for a damaged log, "+
				"run 'trivet cluster recover --damaged-log' first", err)
		}
	}
	if goal == Off {
		err = c.decrypt(ctx, k, data, &done)
	} else {
		err = c.encrypt(ctx, k, data, &done)
	}
	return done, err
}

func (c Conversion) encrypt(ctx context.Context, k keyring, data *crypt.Key, done *Converted) error {
	k.State = Encrypting
	if err := c.run(ctx, k, data, data, done); err != nil {
		return err
	}
	k.State = On
	k.Plain = nil
	for _, path := range done.Left {
		k.Plain = append(k.Plain, filepath.Base(path))
	}
	return k.save(c.Dir)
}

func (c Conversion) decrypt(ctx context.Context, k keyring, data *crypt.Key, done *Converted) error {
	k.State = Decrypting
	if err := c.run(ctx, k, data, crypt.Plain, done); err != nil {
		return err
	}
	return errors.Join(os.Remove(filepath.Join(c.Dir, keyringName)), durable.Sync(c.Dir))
}

// keys returns the keyring and its data key. For a plain node they are new, and not yet stored.
func (c Conversion) keys(ctx context.Context) (k keyring, data *crypt.Key, err error) {
	if k, err = loadKeyring(c.Dir); err != nil {
		return k, nil, err
	}
	if k.State != Off {
		data, err = k.dataKey(ctx, c.Dir, c.Source)
		return k, data, err
	}
	if !c.Source.given() {
		return k, nil, fmt.Errorf("there is no master key; make one with 'trivet encryption key FILE', "+
			"and give it with --%s FILE", KeyFileSetting)
	}
	master, err := c.Source.readNew(ctx, c.Dir)
	if err != nil {
		return k, nil, err
	}
	data = crypt.NewKey()
	k = newKeyring(master, data)
	k.State = Off
	return k, data, nil
}

// run stores k, which keeps the node from starting, and rewrites all files with to.
func (c Conversion) run(ctx context.Context, k keyring, data, to *crypt.Key, done *Converted) error {
	if err := removeScratch(c.Dir); err != nil {
		return err
	}
	files, err := pendingFiles(c.Dir, data, to)
	if err != nil {
		return err
	}
	if err := c.checkRoom(files); err != nil {
		return err
	}
	if err := k.save(c.Dir); err != nil {
		return err
	}
	m := &meter{ctx: ctx, progress: c.Progress, total: totalSize(files)}
	for _, f := range files {
		if err := convertFile(f.path, data, to, m); err != nil {
			return unfinished(err)
		}
		done.Files++
		done.Bytes = m.done
	}
	if err := c.Log(LogCipher(data), LogCipher(to)); err != nil {
		return unfinished(err)
	}
	return nil
}

func unfinished(cause error) error {
	return fmt.Errorf("%w; the node cannot start until this command is repeated and succeeds", cause)
}

// checkRoom returns an error unless the disk has room for a second copy of the largest file or of the
// log, and for the headers.
func (c Conversion) checkRoom(files []file) error {
	log, err := filesBelow(filepath.Join(c.Dir, "raft"))
	if err != nil {
		return err
	}
	largest := totalSize(log)
	for _, f := range files {
		largest = max(largest, f.size)
	}
	const headerRoom = 8 << 10
	return reserve.Disk{Dir: c.Dir}.Check(c.Dir, largest+int64(len(files))*headerRoom)
}

func convertFile(path string, data, to *crypt.Key, m *meter) error {
	content, err := data.OpenFile(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer content.Close()
	return to.Replace(path, io.TeeReader(content, m))
}

// meter reports the bytes that are written to it, and fails once its context has ended.
type meter struct {
	ctx         context.Context
	progress    func(done, of int64)
	done, total int64
}

func (m *meter) Write(p []byte) (int, error) {
	m.done += int64(len(p))
	m.progress(m.done, m.total)
	return len(p), m.ctx.Err()
}
